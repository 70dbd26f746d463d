// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Hosting;

/// <summary>
/// Merges the streams from all relays, dropping duplicates and detecting gaps. Performs no I/O and is not thread-safe. See README.md for
/// the rules.
/// </summary>
/// <param name="deliver">Called once per message, in the order its sender published them.</param>
/// <param name="reportGap">Called with the reason when a gap is detected.</param>
/// <remarks>Times are relative to the receiver's start. Messages published before then need not be delivered.</remarks>
internal sealed class ReceiverMachine(Action<BroadcastMessage> deliver, Action<string> reportGap)
{
    private const int MaxSenders = 10_000;

    // Long enough for a sender to notice that its relay is down and resend through another one.
    private static readonly TimeSpan MaxTimeInDoubt = TimeSpan.FromSeconds(4);

    // Long enough to detect a silent relay and set up a detour.
    private static readonly TimeSpan MaxTimeBehind = TimeSpan.FromSeconds(6);

    // Longer than MaxTimeBehind, so that health stays steady while a sender's messages keep going missing.
    private static readonly TimeSpan MissedReportTime = TimeSpan.FromSeconds(10);

    // Longer than any relay retains a message.
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, Sender> _senders = new(StringComparer.Ordinal);
    private readonly List<Sender> _inDoubt = [];
    private readonly List<Sender> _detoured = [];
    private readonly List<Sender> _missed = [];

    // May contain duplicates, because two addresses can point to the same relay.
    private readonly List<string> _openRelays = [];
    private bool _hasLostAllRelays;
    private TimeSpan? _onlyNewRelaysSince;

    /// <summary>Gets the recent batches that a forwarder passes on. Duplicates are left out, so forwarding cannot loop.</summary>
    public BatchLog Received { get; } = new(BroadcastLimits.BufferBytes);

    /// <summary>Gets the ids of the relays that this host reads. Each change creates a new list.</summary>
    public IReadOnlyList<string> Relays { get; private set; } = [];

    /// <summary>Gets the names of the live hosts whose messages are not arriving.</summary>
    public IReadOnlyList<string> MissedHosts => _missed.Count == 0 ? [] : [.. _missed.Select(static sender => sender.Hostname)];

    /// <summary>Receives a batch that took a detour. It also shows that the forwarder still hears the sender.</summary>
    public void ReceiveForwarded(BroadcastBatch batch, TimeSpan now)
    {
        Sender sender = GetSender(batch.Sender, now);
        if (sender.LastForwarded is null)
        {
            _detoured.Add(sender);
        }

        // Relays never mention a sender that has been idle since this host started, so watching it would report a false gap once forwarding
        // stops.
        bool isNews = batch.First + batch.Messages.Count > sender.Next && batch.AgeMs <= now.TotalMilliseconds;
        sender.IsWatched |= isNews || sender.WasReportedGone;
        sender.LastForwarded = now;
        Receive(batch, relay: null, now);
    }

    /// <summary>Receives the summary of one sender's batches that a relay dropped before this host could read them.</summary>
    /// <returns>True if the caller must report a gap, because the batches did not all arrive by another path.</returns>
    public bool ReceiveDropped(BroadcastBatch summary, string relay, TimeSpan now)
    {
        Sender sender = GetSender(summary.Sender, now);
        sender.Reported = Math.Max(sender.Reported, summary.First);
        _missed.Remove(sender);
        if (summary.Kind == Kind.Status)
        {
            Receive(summary, relay, now);
        }

        return summary.First > sender.Next || (summary.Kind == Kind.Lost && summary.Epoch >= sender.Epoch);
    }

    /// <summary>
    /// Reports the status of senders heard directly through a relay. Passing on secondhand status could make a dead sender look alive
    /// forever.
    /// </summary>
    public IEnumerable<BroadcastBatch> DescribeLiveSenders(TimeSpan now) =>
        _senders
            .Where(pair => !pair.Value.IsLost && pair.Value.Epoch != BroadcastLimits.LastEpoch && IsHeard(pair.Value))
            .Select(pair => new BroadcastBatch
            {
                Sender = pair.Key,
                Kind = Kind.Status,
                First = pair.Value.Published,
                AgeMs = (long)now.TotalMilliseconds - pair.Value.PublishedAtMs,
                Epoch = pair.Value.Epoch,
                Hostname = pair.Value.Hostname == pair.Key ? "" : pair.Value.Hostname,
            });

    /// <param name="relay">The ID of the relay that sent the batch, or null for a local or forwarded batch.</param>
    public void Receive(BroadcastBatch batch, string? relay, TimeSpan now)
    {
        Sender sender = GetSender(batch.Sender, now);
        UpdateRelays(sender, batch, relay);

        // A new epoch overrides an earlier report that the sender was lost, so it must be forwarded too.
        bool isNewEpoch = batch.Epoch > sender.Epoch && batch.Kind == Kind.Status;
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
                reportGap("a host published them while it was disconnected, or faster than it could send them");
            }

            for (; sender.Next < end; sender.Next++)
            {
                deliver(batch.Messages[(int)(sender.Next - batch.First)]);
            }
        }
        else
        {
            sender.Hostname = batch.Hostname.Length > 0 ? batch.Hostname : sender.Hostname;
            sender.PublishedAtMs = end > sender.Published ? nowMs - batch.AgeMs : sender.PublishedAtMs;
            sender.Published = Math.Max(sender.Published, end);
            sender.Epoch = Math.Max(sender.Epoch, batch.Epoch);
            sender.LostEpoch = batch.Kind == Kind.Lost ? Math.Max(sender.LostEpoch, batch.Epoch) : sender.LostEpoch;
        }

        if (isNewEpoch || (batch.Kind == Kind.Messages && sender.Next > before))
        {
            Received.Add(batch, now);
        }

        UpdateDoubt(sender, hasProgress: sender.Next > before, now);
    }

    public void OnRelayClosed(string relay, TimeSpan now)
    {
        _openRelays.Remove(relay);
        _hasLostAllRelays = _openRelays.Count == 0;
        OnRelaysChanged(now);
    }

    /// <param name="relay">The relay ID.</param>
    /// <param name="isResumed">
    /// Whether the call resumes an earlier call's log, which shows the senders that came and went in between.
    /// </param>
    public void OnRelayOpened(string relay, bool isResumed, TimeSpan now)
    {
        _onlyNewRelaysSince ??= _hasLostAllRelays ? now : null;
        _onlyNewRelaysSince = isResumed ? null : _onlyNewRelaysSince;
        _hasLostAllRelays = false;
        _openRelays.Add(relay);
        OnRelaysChanged(now);
    }

    public void Tick(TimeSpan now)
    {
        Received.Trim(now);
        foreach (Sender sender in _detoured.FindAll(sender => now - sender.LastForwarded >= BroadcastLimits.MaxSilence))
        {
            _detoured.Remove(sender);
            sender.LastForwarded = null;
            UpdateDoubt(sender, hasProgress: false, now);
        }

        string? reason = null;
        if (now - _onlyNewRelaysSince >= MaxTimeInDoubt)
        {
            _onlyNewRelaysSince = null;
            reason = "all managers that this host was connected to have stopped";
        }

        List<Sender> overdue = _inDoubt.FindAll(sender =>
            now - sender.GoneSince >= MaxTimeInDoubt || now - sender.BehindSince >= MaxTimeBehind
        );
        foreach (Sender sender in overdue)
        {
            bool isGone = sender.IsLost || IsUnobservable(sender);
            reason = isGone
                ? "a host has crashed or is unreachable"
                : $"there is no working network path from {sender.Hostname} to this host";
            _missed.Remove(sender);
            if (!isGone && sender.Epoch != BroadcastLimits.LastEpoch)
            {
                sender.LastMissed = now;
                _missed.Add(sender);
            }

            sender.WasReportedGone |= isGone;
            sender.IsWatched &= !isGone;
            if (sender.IsLost)
            {
                sender.Relays.Clear();
            }

            // The missing messages are still delivered if they arrive later.
            sender.Reported = sender.Published;
            sender.LostEpoch = -1;
            UpdateDoubt(sender, hasProgress: false, now);
        }

        _missed.RemoveAll(sender => sender.Next >= sender.Reported || now - sender.LastMissed >= MissedReportTime);
        if (reason is not null)
        {
            reportGap(reason);
        }
    }

    private static void UpdateRelays(Sender sender, BroadcastBatch batch, string? relay)
    {
        if (batch.Epoch > sender.Epoch)
        {
            sender.Relays.Clear();
        }

        if (relay is null)
        {
            return;
        }

        // Message batches carry no epoch. If they are stale, a later status from the same relay reveals it.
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

            sender = new Sender { Hostname = id };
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

    // True when no connected relay could report the sender's failure. With no relays at all, wait to see which logs can be resumed.
    private bool IsUnobservable(Sender sender) =>
        sender.IsWatched
        && sender.LastForwarded is null
        && sender.Epoch != BroadcastLimits.LastEpoch
        && _openRelays.Count > 0
        && !IsHeard(sender);

    private void OnRelaysChanged(TimeSpan now)
    {
        Relays = [.. _openRelays.Distinct().Take(BroadcastLimits.MaxRelays)];
        foreach (Sender sender in _senders.Values)
        {
            UpdateDoubt(sender, hasProgress: false, now);
        }
    }

    private void UpdateDoubt(Sender sender, bool hasProgress, TimeSpan now)
    {
        sender.IsWatched = sender.IsWatched || IsHeard(sender);
        bool wasInDoubt = sender.IsInDoubt;
        sender.GoneSince = Since(sender.IsLost || IsUnobservable(sender), sender.GoneSince);
        sender.BehindSince = Since(sender.Published > Math.Max(sender.Next, sender.Reported), sender.BehindSince);
        if (sender.IsInDoubt && !wasInDoubt)
        {
            _inDoubt.Add(sender);
        }
        else if (!sender.IsInDoubt && wasInDoubt)
        {
            _inDoubt.Remove(sender);
        }

        TimeSpan? Since(bool applies, TimeSpan? previous)
        {
            TimeSpan since = hasProgress ? now : previous ?? now;
            return applies ? since : null;
        }
    }

    private sealed class Sender
    {
        /// <summary>Gets or sets the sender's host name, or its ID until the name is known.</summary>
        public required string Hostname { get; set; }

        /// <summary>Gets or sets the sequence number of the next message to deliver.</summary>
        public long Next { get; set; }

        /// <summary>Gets or sets the highest published message count that any relay has reported.</summary>
        public long Published { get; set; }

        public long PublishedAtMs { get; set; }

        /// <summary>Gets or sets the value of <see cref="Published"/> when the last gap was reported.</summary>
        public long Reported { get; set; }

        public long Epoch { get; set; }

        public long LostEpoch { get; set; } = -1;

        public bool IsLost => LostEpoch >= Epoch;

        /// <summary>Gets the relays that have heard from the sender in its current epoch.</summary>
        public HashSet<string> Relays { get; } = new(StringComparer.Ordinal);

        /// <summary>Gets or sets whether the sender has been heard from since it was last reported gone.</summary>
        public bool IsWatched { get; set; }

        public bool WasReportedGone { get; set; }

        public TimeSpan? GoneSince { get; set; }

        public TimeSpan? BehindSince { get; set; }

        public bool IsInDoubt => GoneSince is not null || BehindSince is not null;

        /// <summary>Gets or sets the time when a forwarder last mentioned the sender, or null if none has recently.</summary>
        public TimeSpan? LastForwarded { get; set; }

        public TimeSpan LastMissed { get; set; }

        public TimeSpan LastHeard { get; set; }
    }
}
