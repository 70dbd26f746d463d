// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

// Handles events from peers.
internal sealed partial class NetworkDatabase
{
    /// <summary>Handles a member leaving or rejoining the group.</summary>
    public void OnMemberEvent(MemberEvent message, ReadOnlySpan<byte> data)
    {
        if (
            message.Time is 0 or > MaxTime
            || members.Find(message.Member) is null
            || _memberEvents.GetValueOrDefault(message.Member) >= message.Time
        )
        {
            return;
        }

        _memberEvents[message.Member] = message.Time;
        if (message.Change == MemberEvent.Types.Change.Left)
        {
            RemoveMember(message.Member);
            members.Broadcasts.Add("event " + message.Member, GossipWriter.CreateData(data));
        }
    }

    /// <summary>Handles a member joining or leaving a network.</summary>
    /// <param name="message">The event.</param>
    /// <param name="data">The raw message to relay, or empty if it should not be relayed.</param>
    public void OnAttachment(Attachment message, ReadOnlySpan<byte> data)
    {
        if (message.Time is 0 or > MaxTime || message.Network.Length == 0)
        {
            return;
        }

        if (message.Member == members.Self.Name)
        {
            OnOwnAttachment(message);
        }
        else if (
            members.Find(message.Member) is { } member
            && member.State != MemberState.Left
            && Attachments.Apply(message.Member, message.Network, message.Time, message.HasLeft)
        )
        {
            if (_networks.TryGetValue(message.Network, out NetworkTables? tables))
            {
                if (!message.HasLeft)
                {
                    Attached(tables);
                }
                else if (tables.Remove(e => e.Owner == message.Member))
                {
                    context.Add(new GossipOutput.NetworkChanged(message.Network));
                }
            }

            if (!data.IsEmpty)
            {
                members.Broadcasts.Add($"network {message.Network} {message.Member}", GossipWriter.CreateData(data));
            }
        }
    }

    /// <summary>Processes a new, changed or deleted entry.</summary>
    /// <param name="data">The raw message, which is relayed if the event is new.</param>
    /// <param name="isSync">Whether the event arrived in a full sync rather than through gossip.</param>
    public void OnEntry(EntryEvent message, ReadOnlySpan<byte> data, bool isSync)
    {
        if (!_networks.TryGetValue(message.Network, out NetworkTables? tables) || !IsPlausible(message))
        {
            return;
        }

        string path = TableEntry.ToPath(message.Table, message.Key);
        TableEntry? known = tables.Find(path);
        if (message.Member == members.Self.Name)
        {
            OnOwnEntry(tables, message, known);
            return;
        }

        if (known is { DeletedUntil: null } && known.Owner == members.Self.Name)
        {
            // No peer should write to our keys. If one does, reassert our entry.
            if (message.Time >= known.Time && CanCorrect())
            {
                Write(message.Network, tables, known with { Time = _time = Math.Max(_time, message.Time) + 1 });
            }

            return;
        }

        if (
            known?.Time >= message.Time
            || !Attachments.Contains(message.Member, message.Network)
            || (known is null && tables.Entries.Count >= context.Options.MaxEntries)
        )
        {
            return;
        }

        bool isDeleted = message.Change == EntryEvent.Types.Change.Deleted;
        TimeSpan remaining = GetRemainingTime(message);
        tables.Set(
            new TableEntry(
                message.Table,
                message.Key,
                message.Member,
                message.Time,
                message.Value.ToByteArray(),
                isDeleted ? context.Now + remaining : null
            )
            {
                IsUpdate = message.Change == EntryEvent.Types.Change.Updated,
            }
        );

        // A deletion of an unknown entry is usually stale. Relay it only if previously partitioned members may need it.
        bool isNews =
            known is not null || !isDeleted || (isSync && tables.IsSynchronized && remaining > context.Options.TombstoneRetention / 6);
        if (isNews)
        {
            tables.RelayedBroadcasts.Add(path, data.ToArray());
        }

        if (!isDeleted || known is { DeletedUntil: null })
        {
            context.Add(new GossipOutput.NetworkChanged(message.Network));
        }
    }

    private bool IsPlausible(EntryEvent message) =>
        message.Time is > 0 and <= MaxTime
        && message.Key.Length is > 0 and <= 255
        && message.Table.Length is > 0 and <= 255
        && message.Value.Length <= context.Options.MaxEntryBytes
        && message.Change != EntryEvent.Types.Change.Unspecified;

    private TimeSpan GetRemainingTime(EntryEvent message)
    {
        var remaining = TimeSpan.FromSeconds(message.RemainingSeconds);
        return remaining > TimeSpan.Zero && remaining < context.Options.TombstoneRetention ? remaining : context.Options.TombstoneRetention;
    }

    // Peers may hold our state from before a restart. Supersede it with a later logical time.
    private void OnOwnEntry(NetworkTables tables, EntryEvent message, TableEntry? known)
    {
        bool isDeleted = message.Change == EntryEvent.Types.Change.Deleted;
        if (known is null)
        {
            if (!isDeleted && CanCorrect())
            {
                Delete(
                    message.Network,
                    tables,
                    new TableEntry(message.Table, message.Key, members.Self.Name, message.Time, message.Value.ToByteArray())
                );
            }

            return;
        }

        bool isSame = isDeleted
            ? known.DeletedUntil is not null
            : known.DeletedUntil is null && message.Value.Span.SequenceEqual(known.Value.Span);
        if (known.Owner == members.Self.Name && (message.Time > known.Time || (message.Time == known.Time && !isSame)) && CanCorrect())
        {
            Write(message.Network, tables, known with { Time = _time = Math.Max(_time, message.Time) + 1 });
        }
    }

    private bool CanCorrect()
    {
        if (context.Now - _correctionsSince >= TimeSpan.FromMinutes(1))
        {
            _correctionsSince = context.Now;
            _corrections = 0;
        }

        return ++_corrections <= MaxCorrections;
    }

    private void OnOwnAttachment(Attachment message)
    {
        if (!_hasContent)
        {
            // The process has just started and doesn't know its networks yet.
            return;
        }

        if (_networks.TryGetValue(message.Network, out NetworkTables? tables))
        {
            if (message.HasLeft && message.Time >= tables.Time && CanCorrect())
            {
                tables.Time = _time = Math.Max(_time, message.Time) + 1;
                Announce(message.Network, _time, hasLeft: false);
            }
            else if (message.Time > tables.Time)
            {
                tables.Time = message.Time;
                _time = Math.Max(_time, message.Time);
            }
        }
        else if (!message.HasLeft && message.Time > _left.GetValueOrDefault(message.Network) && CanCorrect())
        {
            _time = Math.Max(_time, message.Time) + 1;
            _left[message.Network] = _time;
            Announce(message.Network, _time, hasLeft: true);
        }
    }
}
