// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>
/// Puts the guest's only thread to sleep between passes. In each pass, every operation does a bounded amount of work, and says what it is
/// waiting for. The loop sleeps only after a pass in which nothing made progress.
/// </summary>
internal static class EventLoop
{
    private static readonly List<(Descriptor Descriptor, short Events)> Waiting = [];
    private static readonly long Started = TimeProvider.System.GetTimestamp();
    private static readonly TimeSpan MaxPass = TimeSpan.FromMilliseconds(20);
    private static TimeSpan _passEnd;
    private static PollEntry[] _entries = [];
    private static TimeSpan _wakeAt = TimeSpan.MaxValue;

    /// <summary>Gets the monotonic time since the guest started.</summary>
    public static TimeSpan Now => TimeProvider.System.GetElapsedTime(Started);

    public static void OnProgress() => _wakeAt = TimeSpan.Zero;

    /// <summary>Returns whether this pass has taken long enough. If so, the next one follows at once.</summary>
    public static bool ShouldYield()
    {
        bool isOver = Now > _passEnd;
        _wakeAt = isOver ? TimeSpan.Zero : _wakeAt;
        return isOver;
    }

    public static void WaitFor(Descriptor descriptor, short events) => Waiting.Add((descriptor, events));

    /// <summary>Returns whether a time has come. If not, the loop wakes up then.</summary>
    public static bool IsDue(TimeSpan time)
    {
        bool isDue = time <= Now;
        if (!isDue && time < _wakeAt)
        {
            _wakeAt = time;
        }

        return isDue;
    }

    public static unsafe void Wait()
    {
        _entries = _entries.Length >= Waiting.Count ? _entries : new PollEntry[2 * Waiting.Count];
        for (int i = 0; i < Waiting.Count; i++)
        {
            _entries[i] = new PollEntry(Waiting[i].Descriptor.Fd, Waiting[i].Events, 0);
        }

        fixed (PollEntry* entries = _entries)
        {
            _ = LibC.poll(entries, Waiting.Count, (int)Math.Clamp(Math.Ceiling((_wakeAt - Now).TotalMilliseconds), 0, int.MaxValue));
        }

        for (int i = 0; i < Waiting.Count; i++)
        {
            if (_entries[i].Results != 0)
            {
                Waiting[i].Descriptor.Blocked &= (short)~Waiting[i].Events;
            }
        }

        Waiting.Clear();
        _passEnd = Now + MaxPass;
        _wakeAt = TimeSpan.MaxValue;
    }
}
