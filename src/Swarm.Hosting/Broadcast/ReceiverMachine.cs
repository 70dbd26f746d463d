// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Hosting;

/// <summary>Merges what all relays send: it drops repeated messages, and finds gaps. Pure, and not thread-safe. README.md has the rules.</summary>
/// <param name="deliver">Receives each message once, in the order of its sender.</param>
/// <param name="reportGap">Receives the reason of a gap.</param>
/// <remarks>All times count from the start of this receiver. It owes nobody the earlier messages.</remarks>
internal sealed class ReceiverMachine(Action<BroadcastMessage> deliver, Action<string> reportGap)
{
    private const int MaxSenders = 10_000;

    // A sender notices the loss of its relay within this time, and repeats its messages through another one.
    private static readonly TimeSpan MaxDoubt = TimeSpan.FromSeconds(4);

    // No relay has a message for so long.
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, Sender> _senders = new(StringComparer.Ordinal);
    private readonly List<Sender> _inDoubt = [];

    // Two addresses can lead to one relay, so an id can be here twice.
    private readonly List<string> _openRelays = [];
    private bool _hasLostAllRelays;
    private TimeSpan? _onlyNewRelaysSince;

    /// <param name="batch">The batch.</param>
    /// <param name="relay">The id of the relay that has sent it. Null for a batch of this process.</param>
    /// <param name="now">The time.</param>
    public void Receive(BroadcastBatch batch, string? relay, TimeSpan now)
    {
        Sender sender = GetSender(batch.Sender, now);
        if (relay is not null)
        {
            UpdateRelays(sender, batch, relay);
        }

        long before = sender.Next;
        long end = batch.First + batch.Messages.Count;
        long nowMs = (long)now.TotalMilliseconds;
        if (batch.AgeMs + batch.SpanMs > nowMs)
        {
            sender.Next = Math.Max(sender.Next, batch.AgeMs > nowMs ? end : batch.First);
        }

        if (batch.Kind == Kind.Messages)
        {
            if (batch.First > sender.Next)
            {
                sender.Next = batch.First;
                reportGap("a host has published them while it was cut off, or faster than it could send them");
            }

            for (; sender.Next < end; sender.Next++)
            {
                deliver(batch.Messages[(int)(sender.Next - batch.First)]);
            }
        }
        else
        {
            sender.Published = Math.Max(sender.Published, end);
            sender.Epoch = Math.Max(sender.Epoch, batch.Epoch);
            sender.LostEpoch = batch.Kind == Kind.Lost ? Math.Max(sender.LostEpoch, batch.Epoch) : sender.LostEpoch;
        }

        UpdateDoubt(sender, hasProgress: sender.Next > before, now);
    }

    public void OnRelayClosed(string relay, TimeSpan now)
    {
        _openRelays.Remove(relay);
        _hasLostAllRelays = _openRelays.Count == 0;
        UpdateAllDoubts(now);
    }

    /// <param name="relay">Its id.</param>
    /// <param name="isResumed">True if it continues the log of an earlier call. Then it knows who has come and gone meanwhile.</param>
    /// <param name="now">The time.</param>
    public void OnRelayOpened(string relay, bool isResumed, TimeSpan now)
    {
        _onlyNewRelaysSince ??= _hasLostAllRelays ? now : null;
        _onlyNewRelaysSince = isResumed ? null : _onlyNewRelaysSince;
        _hasLostAllRelays = false;
        _openRelays.Add(relay);
        UpdateAllDoubts(now);
    }

    public void Tick(TimeSpan now)
    {
        string? reason = null;
        if (now - _onlyNewRelaysSince >= MaxDoubt)
        {
            _onlyNewRelaysSince = null;
            reason = "all managers that this host had reached have ended";
        }

        foreach (Sender sender in _inDoubt.FindAll(sender => now - sender.DoubtSince >= MaxDoubt))
        {
            bool isGone = sender.IsLost || IsOutOfReach(sender);
            reason = isGone ? "a host has died, or is cut off" : "this host cannot reach the manager that has them";
            sender.IsWatched &= !isGone;
            if (sender.IsLost)
            {
                sender.Relays.Clear();
            }

            // If the missing messages still come, the subscribers get them.
            sender.Reported = sender.Published;
            sender.LostEpoch = -1;
            UpdateDoubt(sender, hasProgress: false, now);
        }

        if (reason is not null)
        {
            reportGap(reason);
        }
    }

    private static void UpdateRelays(Sender sender, BroadcastBatch batch, string relay)
    {
        if (batch.Epoch > sender.Epoch)
        {
            sender.Relays.Clear();
        }

        // Messages have no epoch. If they are from an earlier one, the same relay later says so.
        if (batch.Kind == Kind.Messages || batch.Epoch >= sender.Epoch)
        {
            sender.Relays.Add(relay);
        }
        else
        {
            sender.Relays.Remove(relay);
        }
    }

    private Sender GetSender(string id, TimeSpan now)
    {
        if (!_senders.TryGetValue(id, out Sender? sender))
        {
            if (_senders.Count >= MaxSenders)
            {
                _senders.Where(other => now - other.Value.LastHeard > ForgetAfter).ToList().ForEach(old => _senders.Remove(old.Key));
            }

            sender = new Sender();
            _senders.Add(id, sender);
        }

        sender.LastHeard = now;
        return sender;
    }

    // This runs for each batch, so it must not allocate.
    private bool IsHeard(Sender sender)
    {
        foreach (string relay in _openRelays)
        {
            if (sender.Relays.Contains(relay))
            {
                return true;
            }
        }

        return false;
    }

    // No relay would report its death. Without any relay, a receiver first waits for the logs that it can continue.
    private bool IsOutOfReach(Sender sender) =>
        sender is { IsWatched: true, Epoch: not BroadcastLimits.LastEpoch } && _openRelays.Count > 0 && !IsHeard(sender);

    private void UpdateAllDoubts(TimeSpan now)
    {
        foreach (Sender sender in _senders.Values)
        {
            UpdateDoubt(sender, hasProgress: false, now);
        }
    }

    private void UpdateDoubt(Sender sender, bool hasProgress, TimeSpan now)
    {
        sender.IsWatched = sender.IsWatched || IsHeard(sender);
        bool isInDoubt = sender.IsLost || IsOutOfReach(sender) || sender.Published > Math.Max(sender.Next, sender.Reported);
        if (isInDoubt && sender.DoubtSince is null)
        {
            _inDoubt.Add(sender);
        }
        else if (!isInDoubt && sender.DoubtSince is not null)
        {
            _inDoubt.Remove(sender);
        }

        TimeSpan since = hasProgress ? now : sender.DoubtSince ?? now;
        sender.DoubtSince = isInDoubt ? since : null;
    }

    private sealed class Sender
    {
        /// <summary>Gets or sets the number of the next message to deliver.</summary>
        public long Next { get; set; }

        /// <summary>Gets or sets the number of messages that it has published, as far as any relay knows.</summary>
        public long Published { get; set; }

        /// <summary>Gets or sets <see cref="Published"/> at the last report of a gap.</summary>
        public long Reported { get; set; }

        public long Epoch { get; set; }

        public long LostEpoch { get; set; } = -1;

        public bool IsLost => LostEpoch >= Epoch;

        /// <summary>Gets the relays that have heard it in its current epoch.</summary>
        public HashSet<string> Relays { get; } = new(StringComparer.Ordinal);

        /// <summary>Gets or sets whether it was heard since the last report that it is gone.</summary>
        public bool IsWatched { get; set; }

        public TimeSpan? DoubtSince { get; set; }

        public TimeSpan LastHeard { get; set; }
    }
}
