//! Line icons on a grid of 24 by 24, for the browser and the desktop.

use crate::model::Delivery;

/// An icon of the user interface. [`Icon::path`] returns its outline.
#[expect(missing_docs, reason = "named after what they show")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Icon {
    At,
    Back,
    Bell,
    Chat,
    Microphone,
    Play,
    Reply,
    Smile,
    Check,
    Clock,
    Close,
    Copy,
    DoubleCheck,
    Down,
    Eye,
    EyeOff,
    Forward,
    Hash,
    Lock,
    More,
    Paperclip,
    People,
    Muted,
    Pin,
    Plus,
    Search,
    Send,
    Settings,
    Shield,
    Trash,
    Warning,
}

impl Icon {
    /// Returns the icon that shows the delivery status of a sent message.
    pub fn of_delivery(delivery: Delivery) -> Self {
        match delivery {
            Delivery::Queued => Self::Clock,
            Delivery::Stored => Self::Check,
            Delivery::Delivered | Delivery::Read => Self::DoubleCheck,
        }
    }

    /// Returns the icon's outline as the `d` attribute of an SVG path, in a view box of 24 by 24.
    pub fn path(self) -> &'static str {
        match self {
            Self::At => "M12 8.5a3.5 3.5 0 100 7 3.5 3.5 0 000-7zM15.5 8.5V13a2.5 2.5 0 005 0v-1a8.5 8.5 0 10-4 7.2",
            Self::Microphone => "M9 6a3 3 0 016 0v5.5a3 3 0 01-6 0zM5.5 11a6.5 6.5 0 0013 0M12 17.5V21",
            Self::Play => "M8 5l11 7-11 7z",
            Self::Reply => "M9.5 6l-5 5 5 5M4.5 11H13c4 0 6.5 2.5 6.5 7",
            Self::Smile => "M12 3.5a8.5 8.5 0 100 17 8.5 8.5 0 000-17zM9 9.5v1M15 9.5v1M8.5 14c1.7 2.7 5.3 2.7 7 0",
            Self::Back => "M14.5 5l-7 7 7 7",
            Self::Chat => "M7 4h10a4 4 0 014 4v5a4 4 0 01-4 4h-5l-5 4v-4a4 4 0 01-4-4V8a4 4 0 014-4z",
            Self::Check => "M5 13l4.5 4.5L19 7",
            Self::Clock => "M12 4a8 8 0 100 16 8 8 0 000-16zM12 8v4.5l3 1.5",
            Self::Close => "M6.5 6.5l11 11M17.5 6.5l-11 11",
            Self::Copy => "M10 8h8a2 2 0 012 2v8a2 2 0 01-2 2h-8a2 2 0 01-2-2v-8a2 2 0 012-2zM4 15V7a3 3 0 013-3h8",
            Self::DoubleCheck => "M1.5 13L6 17.5 15.5 7M12 16.5l1 1L22.5 7",
            Self::Down => "M5 9l7 7 7-7",
            Self::Eye => "M2.5 12c4.5-8.5 14.5-8.5 19 0-4.5 8.5-14.5 8.5-19 0zM12 9.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5z",
            Self::EyeOff => "M2.5 12c4.5-8.5 14.5-8.5 19 0-4.5 8.5-14.5 8.5-19 0zM4.5 20L19.5 4",
            Self::Forward => "M9.5 6l6 6-6 6",
            Self::Hash => "M10.5 4.5l-2.5 15M16 4.5l-2.5 15M5.5 9h14M4.5 15h14",
            Self::Lock => {
                "M7 11h10a1 1 0 011 1v7a1 1 0 01-1 1H7a1 1 0 01-1-1v-7a1 1 0 011-1zM8.5 11V8a3.5 3.5 0 017 0v3"
            }
            Self::More => {
                "M5 11.3a.7.7 0 100 1.4.7.7 0 000-1.4zM12 11.3a.7.7 0 100 1.4.7.7 0 000-1.4z\
                 M19 11.3a.7.7 0 100 1.4.7.7 0 000-1.4z"
            }
            Self::Paperclip => "M17.5 7v9.5a5 5 0 01-10 0v-10a3.5 3.5 0 017 0V16a2 2 0 01-4 0V7",
            Self::People => {
                "M9 4.5a3.5 3.5 0 100 7 3.5 3.5 0 000-7zM2.5 20c.5-6.5 12.5-6.5 13 0M16 5a3.4 3.4 0 010 6\
                 M18 15.3c2 .8 3.3 2.4 3.5 4.7"
            }
            Self::Bell => "M5 17h14l-2-3v-4a5 5 0 0 0-10 0v4zM10 20h4",
            Self::Muted => "M5 17h14l-2-3v-4a5 5 0 0 0-10 0v4zM10 20h4M4 4l16 16",
            Self::Pin => "M8 4h8M9.5 4v6L6.5 15h11l-3-5V4M12 15v6",
            Self::Plus => "M12 5v14M5 12h14",
            Self::Search => "M10.5 4a6.5 6.5 0 100 13 6.5 6.5 0 000-13zM15.5 15.5L20 20",
            Self::Send => "M12 19V5.5M6 11.5l6-6 6 6",
            Self::Settings => {
                "M4 7.5h8M17 7.5h3M4 16.5h3M12 16.5h8M14.5 5a2.5 2.5 0 100 5 2.5 2.5 0 000-5z\
                 M9.5 14a2.5 2.5 0 100 5 2.5 2.5 0 000-5z"
            }
            Self::Shield => "M12 3l7.5 3v5.5c0 4.5-3 8-7.5 9.5-4.5-1.5-7.5-5-7.5-9.5V6z",
            Self::Trash => "M4.5 7h15M9.5 7V4h5v3M6.5 7l1 13h9l1-13",
            Self::Warning => "M12 4l9.5 16h-19zM12 10.5v4M12 17.2v.1",
        }
    }
}
