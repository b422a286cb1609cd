using System.Collections;

namespace RaftSim.Server;

/// <summary>
/// Deduplicates forwarded writes that this server has already accepted as the leader of a term, because a transport may duplicate
/// messages. A request specifies the term that it is meant for, so only the last term led has to be tracked.
/// </summary>
internal sealed class CommandWindow
{
    /// <summary>
    /// How far a command's sequence number may lag behind the newest one from its origin, by default. Older ones are dropped.
    /// </summary>
    public const int Width = 65_536;

    private readonly SortedDictionary<(ServerId Origin, ulong Incarnation), Window> _windows = [];
    private readonly ulong _width;

    /// <summary>Creates a window of the default <see cref="Width"/>.</summary>
    public CommandWindow()
        : this(Width)
    {
    }

    internal CommandWindow(ulong width) => _width = width;

    /// <summary>The last term that this server has led since its start; none if it has not led.</summary>
    public Term? LedTerm { get; private set; }

    /// <summary>Clears the window, because this server leads a new term.</summary>
    public void Begin(Term term)
    {
        LedTerm = term;
        _windows.Clear();
    }

    /// <summary>
    /// Returns true the first time a command is seen; false for a duplicate, and for a command older than the window.
    /// </summary>
    public bool TryTake(in CommandId command)
    {
        (ServerId, ulong) origin = (command.Origin, command.Incarnation);
        if (!_windows.TryGetValue(origin, out Window? window))
        {
            window = new Window(_width);
            _windows[origin] = window;
        }

        return window.TryTake(command.Sequence);
    }

    // One bit for each sequence number, in pages that are allocated on demand.
    private sealed class Window(ulong width)
    {
        private const int PageBits = 65_536;

        private readonly SortedList<ulong, BitArray> _pages = [];
        private ulong _highest;

        public bool TryTake(ulong sequence)
        {
            _highest = Math.Max(_highest, sequence);
            if (IsTooOld(sequence))
            {
                return false;
            }

            ulong lastOfPage = sequence | (PageBits - 1);
            if (!_pages.TryGetValue(lastOfPage, out BitArray? seen))
            {
                seen = new BitArray(PageBits);
                _pages.Add(lastOfPage, seen);
                while (IsTooOld(_pages.GetKeyAtIndex(0)))
                {
                    _pages.RemoveAt(0);
                }
            }

            int slot = (int)(sequence % PageBits);
            bool isNew = !seen[slot];
            seen[slot] = true;
            return isNew;
        }

        private bool IsTooOld(ulong sequence) => sequence < _highest && _highest - sequence >= width;
    }
}
