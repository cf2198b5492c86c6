//! Line icons on a grid of 24 by 24, for the browser and the desktop.

use crate::model::Delivery;

/// An icon of the user interface. [`Icon::path`] returns its outline.
#[expect(missing_docs, reason = "named after what they show")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Icon {
    AddPerson,
    At,
    Back,
    Ball,
    Bell,
    Block,
    Bold,
    Building,
    Bulb,
    Calendar,
    Car,
    Chat,
    Check,
    Clock,
    Close,
    Code,
    Copy,
    Cup,
    Cut,
    DoubleCheck,
    Down,
    Download,
    Edit,
    Eye,
    EyeOff,
    File,
    FileText,
    Filter,
    Flag,
    Forward,
    Globe,
    Hash,
    Heart,
    Help,
    Image,
    Italic,
    Key,
    Laptop,
    Leaf,
    Leave,
    Link,
    Lock,
    Maximize,
    Microphone,
    MicrophoneOff,
    Minimize,
    More,
    Music,
    Muted,
    Open,
    Package,
    Paperclip,
    Paste,
    Pause,
    People,
    Person,
    Phone,
    PhoneDown,
    PhoneMissed,
    Pin,
    Play,
    Plus,
    Quote,
    Reply,
    Retry,
    Screen,
    Search,
    Select,
    Send,
    Servers,
    Settings,
    Share,
    Shield,
    Slides,
    Smartphone,
    Smile,
    Speaker,
    Stop,
    Strike,
    SwitchCamera,
    Table,
    Thread,
    Trash,
    Unread,
    Video,
    VideoOff,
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
            Self::Globe => {
                "M3.5 12a8.5 8.5 0 1017 0a8.5 8.5 0 10-17 0zM3.5 12h17M12 3.5c-5 4.5-5 12.5 0 17M12 3.5c5 4.5 5 12.5 0 17"
            }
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
            Self::Filter => "M4.5 7h15M7.5 12h9M10.5 17h3",
            Self::Send => "M12 19V5.5M6 11.5l6-6 6 6",
            Self::Settings => {
                "M4 7.5h8M17 7.5h3M4 16.5h3M12 16.5h8M14.5 5a2.5 2.5 0 100 5 2.5 2.5 0 000-5z\
                 M9.5 14a2.5 2.5 0 100 5 2.5 2.5 0 000-5z"
            }
            Self::Shield => "M12 3l7.5 3v5.5c0 4.5-3 8-7.5 9.5-4.5-1.5-7.5-5-7.5-9.5V6z",
            Self::Trash => "M4.5 7h15M9.5 7V4h5v3M6.5 7l1 13h9l1-13",
            Self::Warning => "M12 4l9.5 16h-19zM12 10.5v4M12 17.2v.1",
            Self::AddPerson => "M10 4.5a3.5 3.5 0 100 7 3.5 3.5 0 000-7zM3.5 20c.5-6.5 12.5-6.5 13 0M19 8v6M16 11h6",
            Self::Ball => {
                "M12 3.5a8.5 8.5 0 100 17 8.5 8.5 0 000-17zM3.5 12h17M12 3.5v17M6 6c3.3 3.3 3.3 8.7 0 12\
                 M18 6c-3.3 3.3-3.3 8.7 0 12"
            }
            Self::Block => "M12 3.5a8.5 8.5 0 100 17 8.5 8.5 0 000-17zM6 6l12 12",
            Self::Bold => "M7 5h6a3.5 3.5 0 010 7H7zM7 12h7a3.5 3.5 0 010 7H7z",
            Self::Bulb => "M9.5 20.5h5M9 17h6c0-3 3-3.5 3-7.5a6 6 0 10-12 0c0 4 3 4.5 3 7.5z",
            Self::Calendar => {
                "M6 5.5h12a2 2 0 012 2V18a2 2 0 01-2 2H6a2 2 0 01-2-2V7.5a2 2 0 012-2zM4 10h16M8.5 3.5v3M15.5 3.5v3"
            }
            Self::Car => "M4 11.5L6.2 6h11.6L20 11.5V17H4zM4 11.5h16M6.5 17v2M17.5 17v2M7.5 14.3v.1M16.5 14.3v.1",
            Self::Code => "M8.5 7l-5 5 5 5M15.5 7l5 5-5 5",
            Self::Cup => "M5 9h11v6a4 4 0 01-4 4H9a4 4 0 01-4-4zM16 10.5h1.5a2.5 2.5 0 010 5H16M8.5 4v2M12.5 4v2",
            Self::Cut => {
                "M7 4l8.5 12M17 4L8.5 16M7 15.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5zM17 15.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5z"
            }
            Self::Paste => "M9 3.5h6v4H9zM9 5.5H7a2 2 0 00-2 2v11a2 2 0 002 2h10a2 2 0 002-2v-11a2 2 0 00-2-2h-2",
            Self::Download => "M12 4v11M7.5 10.5L12 15l4.5-4.5M5 19.5h14",
            Self::Edit => "M4.5 19.5l1-4.5L16 4.5 19.5 8 9 18.5zM13.5 7l3.5 3.5",
            Self::File => {
                "M7 3.5h6.5L19 9v10a1.5 1.5 0 01-1.5 1.5h-11A1.5 1.5 0 015 19V5a1.5 1.5 0 011.5-1.5zM13.5 3.5V9H19"
            }
            Self::FileText => {
                "M7 3.5h6.5L19 9v10a1.5 1.5 0 01-1.5 1.5h-11A1.5 1.5 0 015 19V5a1.5 1.5 0 011.5-1.5zM13.5 3.5V9H19\
                 M8.5 13h7M8.5 16.5h7"
            }
            Self::Flag => "M6 21V4.5M6 5c4-2.5 8 2.5 13 0v9c-5 2.5-9-2.5-13 0",
            Self::Heart => {
                "M12 19.5C2 13 2.5 6.5 6.5 5.3c2.3-.7 4.4.5 5.5 2.5 1.1-2 3.2-3.2 5.5-2.5 4 1.2 4.5 7.7-5.5 14.2z"
            }
            Self::Help => {
                "M12 3.5a8.5 8.5 0 100 17 8.5 8.5 0 000-17zM9.5 9.7c.3-3 5-2.9 5 0 0 1.8-2.5 1.8-2.5 3.8M12 16.5v.1"
            }
            Self::Image => {
                "M6 4.5h12a2 2 0 012 2v11a2 2 0 01-2 2H6a2 2 0 01-2-2v-11a2 2 0 012-2zM4 16l5-5 6 6 2.5-2.5L20 17\
                 M15.5 9v.1"
            }
            Self::Italic => "M10.5 5h8M5.5 19h8M14.5 5l-5 14",
            Self::Leaf => "M6.5 17.5C2.5 10 9 4 19.5 4.5 20 15 14 21.5 6.5 17.5zM4 20l9.5-9.5",
            Self::Leave => "M10 4.5H6.5a2 2 0 00-2 2v11a2 2 0 002 2H10M10 12h10M16 8l4 4-4 4",
            Self::Link => "M10 14l4-4M11 7l1.5-1.5a4.2 4.2 0 016 6L17 13M13 17l-1.5 1.5a4.2 4.2 0 01-6-6L7 11",
            Self::Music => {
                "M9 17.5V6l10-2v11.5M6.5 15a2.5 2.5 0 100 5 2.5 2.5 0 000-5zM16.5 13a2.5 2.5 0 100 5 2.5 2.5 0 000-5z"
            }
            Self::Open => "M13.5 4.5h6v6M19.5 4.5L11 13M17.5 14v3.5a2 2 0 01-2 2h-9a2 2 0 01-2-2v-9a2 2 0 012-2H10",
            Self::Package => "M3.5 5h17v4h-17zM5 9v9a1.5 1.5 0 001.5 1.5h11A1.5 1.5 0 0019 18V9M10 13h4",
            Self::Pause => "M7 5.5h3v13H7zM14 5.5h3v13h-3z",
            Self::Person => "M12 4.5a3.5 3.5 0 100 7 3.5 3.5 0 000-7zM5 20c.5-7 13.5-7 14 0",
            Self::Quote => "M5 5v14M10 7h9M10 12h9M10 17h6",
            Self::Retry => "M19.5 12a7.5 7.5 0 11-2.5-5.6L19.5 8.5M19.5 4v4.5H15",
            Self::Select => "M12 3.5a8.5 8.5 0 100 17 8.5 8.5 0 000-17zM8.5 12.3l2.5 2.5 4.5-5",
            Self::Share => "M14.5 6l5 5-5 5M19.5 11H11c-4 0-6.5 2.5-6.5 7",
            Self::Slides => {
                "M3.5 5h17M5 5v9a1.5 1.5 0 001.5 1.5h11A1.5 1.5 0 0019 14V5M12 15.5V18M8.5 20.5L12 18l3.5 2.5"
            }
            Self::Building => {
                "M5 20V5.5A1.5 1.5 0 016.5 4h7A1.5 1.5 0 0115 5.5V20M15 10h4v10M3 20h18M8.5 8h3M8.5 12h3M8.5 16h3"
            }
            Self::Key => "M8 11.5a4 4 0 100 8 4 4 0 000-8zM11 12.5L19.5 4M16.5 7l3 3M14 9.5l2 2",
            Self::Laptop => "M5 16V7a1.5 1.5 0 011.5-1.5h11A1.5 1.5 0 0119 7v9zM2.5 19h19",
            Self::Smartphone => "M9 3h6a2 2 0 012 2v14a2 2 0 01-2 2H9a2 2 0 01-2-2V5a2 2 0 012-2zM11 17.5h2",
            Self::Servers => "M4 4.5h16v6H4zM4 13.5h16v6H4zM7.5 7.5h1M7.5 16.5h1",
            Self::Speaker => "M4 9.5h3.5L12 5.5v13l-4.5-4H4zM15.5 9a4.2 4.2 0 010 6M18 6.5a7.8 7.8 0 010 11",
            Self::Stop => "M7 7h10v10H7z",
            Self::Strike => "M4 12h16M16.5 7.5c-1-3.5-9-3.5-9 .5 0 1 .5 1.6 1.2 2M7.5 16.5c1.5 3.7 10 3.3 9-1.5",
            Self::Table => {
                "M6 4.5h12a2 2 0 012 2v11a2 2 0 01-2 2H6a2 2 0 01-2-2v-11a2 2 0 012-2zM4 9.5h16M4 14.5h16M10 4.5v15"
            }
            Self::Thread => {
                "M7 4h10a4 4 0 014 4v5a4 4 0 01-4 4h-5l-5 4v-4a4 4 0 01-4-4V8a4 4 0 014-4zM8 8.7h8M8 12.3h5"
            }
            Self::Unread => {
                "M13 5H7a4 4 0 00-4 4v4a4 4 0 004 4v4l5-4h5a4 4 0 004-4v-1M18.5 3.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5z"
            }
            Self::Phone => {
                "M5.5 4h3l1.7 4.3-2.1 1.6a11.5 11.5 0 006 6l1.6-2.1 4.3 1.7v3a1.5 1.5 0 01-1.6 1.5\
                 A15.4 15.4 0 014 5.6 1.5 1.5 0 015.5 4z"
            }
            Self::PhoneDown => {
                "M2.3 13.6l1.9 1.9 4.2-1.7.3-2.5a11.5 11.5 0 016.6 0l.3 2.5 4.2 1.7 1.9-1.9a1.5 1.5 0 00-.1-2.2\
                 a15 15 0 00-19.2 0 1.5 1.5 0 00-.1 2.2z"
            }
            Self::PhoneMissed => {
                "M5.5 4h3l1.7 4.3-2.1 1.6a11.5 11.5 0 006 6l1.6-2.1 4.3 1.7v3a1.5 1.5 0 01-1.6 1.5\
                 A15.4 15.4 0 014 5.6 1.5 1.5 0 015.5 4zM15 4l5 5M20 4l-5 5"
            }
            Self::MicrophoneOff => {
                "M9.2 5A3 3 0 0115 6v4.5M9 9.5v2a3 3 0 004.5 2.6M5.5 11a6.5 6.5 0 0010.4 5.2M18.5 11c0 .8-.1 1.6-.4 2.3\
                 M12 17.5V21M3.5 3.5l17 17"
            }
            Self::VideoOff => {
                "M6 6.5H5a2 2 0 00-2 2v7a2 2 0 002 2h8.5a2 2 0 002-1.7M10.5 6.5h3a2 2 0 012 2v2L21 7.5v9M3 3.5l17 17"
            }
            Self::Screen => {
                "M5 4.5h14a2 2 0 012 2V15a2 2 0 01-2 2H5a2 2 0 01-2-2V6.5a2 2 0 012-2zM8.5 20.5h7M12 13.5V8\
                 M9.5 10.3L12 7.8l2.5 2.5"
            }
            Self::SwitchCamera => {
                "M4.5 11a7.6 7.6 0 0113.7-3.5M18.5 3.5v4.3h-4.3M19.5 13a7.6 7.6 0 01-13.7 3.5M5.5 20.5v-4.3h4.3"
            }
            Self::Maximize => "M14 4.5h5.5V10M19.5 4.5L14 10M10 19.5H4.5V14M4.5 19.5L10 14",
            Self::Minimize => "M19.5 10H14V4.5M14 10l6-6M4.5 14H10v5.5M10 14l-6 6",
            Self::Video => {
                "M5 6.5h8.5a2 2 0 012 2v7a2 2 0 01-2 2H5a2 2 0 01-2-2v-7a2 2 0 012-2zM15.5 10.5L21 7.5v9l-5.5-3"
            }
        }
    }
}
