// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>
/// Stores the group's networks and tables, compatibly with Docker's NetworkDB. Each entry has an owner and a logical time (Lamport, "Time,
/// Clocks, and the Ordering of Events in a Distributed System", 1978), and the last write wins.
/// </summary>
/// <remarks>
/// An inflated logical clock cannot be turned back, so this member doesn't adopt its peers' clocks. Its timestamps only need to exceed
/// those of its earlier writes. Not thread-safe.
/// </remarks>
internal sealed partial class NetworkDatabase(GossipContext context, MemberList members)
{
    /// <summary>
    /// Later times are rejected as invalid. Reaching this value would take over a million writes per second for centuries.
    /// </summary>
    private const ulong MaxTime = 1UL << 60;

    /// <summary>
    /// The maximum number of local entries reasserted per minute. Without a limit, two members with the same keys would overwrite each
    /// other endlessly, inflating the logical clock.
    /// </summary>
    private const int MaxCorrections = 200;

    /// <summary>The maximum size of all entries in one message. Docker Engines accept 20 MiB.</summary>
    private const int MaxSyncBytes = 16 * 1024 * 1024;

    private readonly SortedDictionary<string, NetworkTables> _networks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ulong> _memberEvents = new(StringComparer.Ordinal);

    // Network → the time at which this member left it.
    private readonly Dictionary<string, ulong> _left = new(StringComparer.Ordinal);
    private bool _hasContent;
    private DateTimeOffset _correctionsSince;
    private int _corrections;
    private ulong _time;

    /// <summary>The networks that each peer has joined.</summary>
    public MemberNetworks Attachments { get; } = new(context);

    /// <summary>Called when a peer joins one of this member's networks.</summary>
    public Action<NetworkTables> Attached { get; set; } = static _ => { };

    /// <summary>This member's networks, ordered by ID.</summary>
    public IReadOnlyDictionary<string, NetworkTables> Networks => _networks;

    /// <summary>Sets this member's networks and entries, and returns the newly joined networks.</summary>
    /// <param name="networks">The ids of all networks.</param>
    /// <param name="entries">All local entries, each of which must belong to a listed network.</param>
    public IReadOnlyList<string> SetContent(IReadOnlyCollection<string> networks, IReadOnlyCollection<GossipEntry> entries)
    {
        _hasContent = true;
        foreach (string left in _networks.Keys.Except(networks, StringComparer.Ordinal).ToList())
        {
            // Peers drop all our entries when we leave a network, so per-entry deletions are unnecessary.
            _networks.Remove(left);
            _left[left] = ++_time;
            Announce(left, _time, hasLeft: true);
        }

        List<string> joined = [.. networks.Where(n => !_networks.ContainsKey(n)).Distinct(StringComparer.Ordinal)];
        foreach (string network in joined)
        {
            _networks.Add(network, new NetworkTables(++_time, context.Options.MaxPacketBytes));
            Announce(network, _time, hasLeft: false);
        }

        foreach (IGrouping<string, GossipEntry> content in entries.GroupBy(static e => e.NetworkId, StringComparer.Ordinal))
        {
            SetEntries(content.Key, [.. content]);
        }

        foreach (string empty in _networks.Keys.Except(entries.Select(static e => e.NetworkId), StringComparer.Ordinal).ToList())
        {
            SetEntries(empty, []);
        }

        return joined;
    }

    /// <summary>Gets the entries owned by reachable peers.</summary>
    public IReadOnlyList<GossipEntry> GetEntries(string network)
    {
        if (!_networks.TryGetValue(network, out NetworkTables? tables))
        {
            return [];
        }

        return
        [
            .. tables
                .Entries.Where(e => e.DeletedUntil is null && e.Owner != members.Self.Name && members.IsReachable(e.Owner))
                .Select(e => new GossipEntry(network, e.Table, e.Key, e.Value) { Owner = e.Owner }),
        ];
    }

    /// <summary>Gets the networks shared with a peer.</summary>
    public IReadOnlyList<string> GetCommonNetworks(string member) => [.. _networks.Keys.Where(n => Attachments.Contains(member, n))];

    /// <summary>Serializes all network memberships for a state exchange.</summary>
    public byte[] CreateAttachmentList() =>
        ToData(
            DataKind.AttachmentList,
            new AttachmentList
            {
                Time = _time,
                Member = members.Self.Name,
                Attachments =
                {
                    _networks.Select(n => new Attachment
                    {
                        Network = n.Key,
                        Time = n.Value.Time,
                        Member = members.Self.Name,
                    }),
                    Attachments.ToMessages().Where(a => members.Find(a.Member) is { } member && member.State != MemberState.Left),
                },
            }
        );

    /// <summary>Re-announces this member's networks. Peers ignore duplicates.</summary>
    public void AnnounceNetworks()
    {
        foreach ((string network, NetworkTables tables) in _networks)
        {
            Announce(network, tables.Time, hasLeft: false);
        }
    }

    public void Leave() =>
        members.Broadcasts.Add(
            "event " + members.Self.Name,
            GossipWriter.CreateData(
                ToData(
                    DataKind.Member,
                    new MemberEvent
                    {
                        Change = MemberEvent.Types.Change.Left,
                        Time = ++_time,
                        Member = members.Self.Name,
                    }
                )
            )
        );

    /// <summary>Creates a sync message containing the entries for the given networks.</summary>
    /// <param name="request">
    /// The logical time of the request being answered, which the response must exceed, or null to create a request.
    /// </param>
    public byte[] CreateTableSync(IReadOnlyList<string> networks, ulong? request)
    {
        var batch = new Batch();
        int space = MaxSyncBytes;

        // Put local entries first in case the message is truncated. Peers can get the rest from their owners.
        IEnumerable<(string Network, TableEntry Entry)> ownEntriesFirst = networks
            .Where(_networks.ContainsKey)
            .SelectMany(n => _networks[n].Entries.Select(e => (Network: n, Entry: e)))
            .OrderBy(e => e.Entry.Owner == members.Self.Name ? 0 : 1);
        foreach ((string network, TableEntry entry) in ownEntriesFirst)
        {
            byte[] data = ToData(network, entry);
            space -= data.Length;
            if (space < 0)
            {
                break;
            }

            batch.Items.Add(new Batch.Types.Item { Data = UnsafeByteOperations.UnsafeWrap(data) });
        }

        return ToData(
            DataKind.TableSync,
            new TableSync
            {
                Time = request + 1 ?? ++_time,
                IsRequest = request is null,
                Member = members.Self.Name,
                Networks = { networks },
                Data = UnsafeByteOperations.UnsafeWrap(ToData(DataKind.Batch, batch)),
            }
        );
    }

    /// <summary>Determines whether a request's logical time leaves room for a later one in the response.</summary>
    public static bool CanRespond(ulong time) => time < MaxTime;

    /// <summary>Removes expired tombstones, entries and members.</summary>
    public void Forget()
    {
        foreach (NetworkTables tables in _networks.Values)
        {
            tables.Remove(e => e.DeletedUntil < context.Now);

            // An unreachable member's entries are already hidden, and it resends them if it returns.
            tables.Remove(e => members.Find(e.Owner)?.LostAt is { } lost && context.Now - lost > context.Options.TombstoneRetention / 2);
        }

        Attachments.Forget();
        foreach (string member in members.Forget())
        {
            RemoveMember(member);
            _memberEvents.Remove(member);
        }
    }

    /// <summary>Removes the networks and entries of a member that left.</summary>
    public void RemoveMember(string member)
    {
        Attachments.Remove(member);
        foreach ((string network, NetworkTables tables) in _networks)
        {
            if (tables.Remove(e => e.Owner == member))
            {
                context.Add(new GossipOutput.NetworkChanged(network));
            }
        }
    }

    private static byte[] ToData(DataKind kind, IMessage message) =>
        new Data { Kind = kind, Content = message.ToByteString() }.ToByteArray();

    private void SetEntries(string network, IReadOnlyCollection<GossipEntry> entries)
    {
        if (!_networks.TryGetValue(network, out NetworkTables? tables))
        {
            return;
        }

        var paths = new HashSet<string>(StringComparer.Ordinal);
        foreach (GossipEntry entry in entries)
        {
            string path = TableEntry.ToPath(entry.Table, entry.Key);
            paths.Add(path);
            TableEntry? known = tables.Find(path);
            if (
                known is not { DeletedUntil: null }
                || known.Owner != members.Self.Name
                || !known.Value.Span.SequenceEqual(entry.Value.Span)
            )
            {
                Write(
                    network,
                    tables,
                    new TableEntry(entry.Table, entry.Key, members.Self.Name, NextTime(known), entry.Value) { IsUpdate = entry.IsUpdate }
                );
            }
        }

        List<TableEntry> obsoleteEntries = tables
            .Entries.Where(e => e.Owner == members.Self.Name && e.DeletedUntil is null && !paths.Contains(e.Path))
            .ToList();
        foreach (TableEntry deleted in obsoleteEntries)
        {
            Delete(network, tables, deleted);
        }
    }

    private ulong NextTime(TableEntry? known) => _time = Math.Max(_time, known?.Time ?? 0) + 1;

    private void Delete(string network, NetworkTables tables, TableEntry entry) =>
        Write(network, tables, entry with { Time = NextTime(entry), DeletedUntil = context.Now + context.Options.TombstoneRetention });

    private void Write(string network, NetworkTables tables, TableEntry entry)
    {
        tables.Set(entry);
        tables.LocalBroadcasts.Add(entry.Path, ToData(network, entry));
    }

    private void Announce(string network, ulong time, bool hasLeft) =>
        members.Broadcasts.Add(
            $"network {network} {members.Self.Name}",
            GossipWriter.CreateData(
                ToData(
                    DataKind.Attachment,
                    new AttachmentEvent
                    {
                        Change = hasLeft ? AttachmentEvent.Types.Change.Left : AttachmentEvent.Types.Change.Joined,
                        Time = time,
                        Member = members.Self.Name,
                        Network = network,
                    }
                )
            )
        );

    private byte[] ToData(string network, TableEntry entry) =>
        ToData(
            DataKind.Entry,
            new EntryEvent
            {
                Change = entry switch
                {
                    { DeletedUntil: not null } => EntryEvent.Types.Change.Deleted,
                    { IsUpdate: true } => EntryEvent.Types.Change.Updated,
                    _ => EntryEvent.Types.Change.Created,
                },
                Time = entry.Time,
                Member = entry.Owner,
                Network = network,
                Table = entry.Table,
                Key = entry.Key,
                Value = UnsafeByteOperations.UnsafeWrap(entry.Value),
                RemainingSeconds = entry.DeletedUntil is { } until ? Math.Max(1, (int)(until - context.Now).TotalSeconds) : 0,
            }
        );
}
