using System.Collections;

namespace RaftSim.Server;

/// <summary>
/// Deduplicates forwarded writes that this server has already accepted as the leader of a term, because a transport may duplicate
/// messages. A request specifies the term that it is meant for, so only the last term led has to be tracked.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CommandWindow
{
    /// <summary>
    /// How far a command's sequence number may lag behind the newest one from its origin. Older commands are dropped.
    /// </summary>
    public const int Width = 65_536;

    private readonly SortedDictionary<(ServerId Origin, ulong Incarnation), Window> _windows = [];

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
            _windows[origin] = window = new Window();
        }

        return window.TryTake(command.Sequence);
    }

    private sealed class Window
    {
        private readonly BitArray _seen = new(Width);
        private ulong _highest;

        public bool TryTake(ulong sequence)
        {
            if (sequence + Width <= _highest)
            {
                return false;
            }

            if (sequence > _highest)
            {
                // The slots between the old and the new highest number now belong to numbers that were not seen yet.
                ulong fresh = Math.Min(sequence - _highest, Width);
                for (ulong i = 0; i < fresh; i++)
                {
                    _seen[Slot(sequence - i)] = false;
                }

                _highest = sequence;
            }

            int slot = Slot(sequence);
            bool isNew = !_seen[slot];
            _seen[slot] = true;
            return isNew;
        }

        private static int Slot(ulong sequence) => (int)(sequence % Width);
    }
}
