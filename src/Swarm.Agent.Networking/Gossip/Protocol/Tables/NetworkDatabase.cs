// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>
/// The networks and tables of the group, as Docker Engines store them (NetworkDB). Each entry has an owner and a logical time (Lamport, "Time,
/// Clocks, and the Ordering of Events in a Distributed System", 1978). Only a later write replaces an entry.
/// </summary>
/// <remarks>
/// Nobody can take back a logical time that is too high. So this member never adopts the times of others. It only needs times that are later
/// than those of its own earlier writes. Not thread-safe.
/// </remarks>
internal sealed partial class NetworkDatabase(GossipContext context, MemberList members)
{
    /// <summary>Messages with a later time are wrong: a member would need more than a million writes per second for centuries.</summary>
    private const ulong MaxTime = 1UL << 60;

    /// <summary>
    /// The maximum number of own entries that are corrected in a minute. Without a limit, two members with the same keys would correct each other
    /// forever, and increase the time each time.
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

    /// <summary>The networks of the other members.</summary>
    public MemberNetworks Attachments { get; } = new(context);

    /// <summary>Called when another member joins a network of this member.</summary>
    public Action<NetworkTables> Attached { get; set; } = static _ => { };

    /// <summary>The networks of this member, ordered by id.</summary>
    public IReadOnlyDictionary<string, NetworkTables> Networks => _networks;

    /// <summary>Sets the networks and entries of this member.</summary>
    /// <param name="networks">The ids of all networks.</param>
    /// <param name="entries">All entries. Their networks must be in the list.</param>
    public IReadOnlyList<string> SetContent(IReadOnlyCollection<string> networks, IReadOnlyCollection<GossipEntry> entries)
    {
        _hasContent = true;
        foreach (string left in _networks.Keys.Except(networks, StringComparer.Ordinal).ToList())
        {
            // The others then remove all entries of this member. So they need no events for the single entries.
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

    /// <summary>Gets the entries of other members that are reachable.</summary>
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

    /// <summary>Gets the networks in which both this member and another one are.</summary>
    public IReadOnlyList<string> GetCommonNetworks(string member) => [.. _networks.Keys.Where(n => Attachments.Contains(member, n))];

    /// <summary>Creates the list of all members' networks, for the exchange with another member.</summary>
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
                    Attachments.ToMessages().Where(a => members.Find(a.Member) is { State: not MemberState.Left }),
                },
            }
        );

    /// <summary>Informs all members about the networks of this member again. Members that know them ignore it.</summary>
    public void AnnounceNetworks()
    {
        foreach ((string network, NetworkTables tables) in _networks)
        {
            Announce(network, tables.Time, hasLeft: false);
        }
    }

    public void Leave() =>
        members.News.Add(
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

    /// <summary>Creates a message with all entries of some networks.</summary>
    /// <param name="request">
    /// The time of the request that this message responds to. The response needs a later time. Null if this is a request.
    /// </param>
    public byte[] CreateTableSync(IReadOnlyList<string> networks, ulong? request)
    {
        var batch = new Batch();
        int space = MaxSyncBytes;

        // If there are too many entries, the others get the own entries from this member, and the remaining entries from their owners.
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

    /// <summary>Returns whether a response to a request with this time is possible.</summary>
    public static bool CanRespond(ulong time) => time < MaxTime;

    /// <summary>Removes everything that is old enough.</summary>
    public void Forget()
    {
        foreach (NetworkTables tables in _networks.Values)
        {
            tables.Remove(e => e.DeletedUntil < context.Now);

            // The entries of a lost member are hidden. If it comes back later, it sends them again.
            tables.Remove(e => members.Find(e.Owner) is { LostAt: { } lost } && context.Now - lost > context.Options.TombstoneTime / 2);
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
        Write(network, tables, entry with { Time = NextTime(entry), DeletedUntil = context.Now + context.Options.TombstoneTime });

    private void Write(string network, NetworkTables tables, TableEntry entry)
    {
        tables.Set(entry);
        tables.OwnNews.Add(entry.Path, ToData(network, entry));
    }

    private void Announce(string network, ulong time, bool hasLeft) =>
        members.News.Add(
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
