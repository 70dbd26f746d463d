// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Decides how a member with an empty directory starts. It uses no clock or I/O: the caller polls <see cref="Peers"/> for reports, and
/// persists each change to <see cref="Record"/> before sharing it.
/// <para>Bootstrapping a group requires every configured member. The member with the lowest id proposes a list of all directories, and
/// starts once the others have persisted it. The others start when they see a started member. A majority of empty directories is not
/// enough: one member may have lost its directory and a second may be new, while the third holds all the data.</para>
/// <para>A member whose directory is missing from an existing group's list has lost its data. It may have cast votes or acknowledged
/// entries, so it never reuses its old id. Once the group has a leader, it joins as a new member and replaces the old one.</para>
/// </summary>
internal sealed class MemberBootstrap
{
    private const ulong MinNumber = 1UL << 51;
    private readonly ulong _id;
    private readonly string _address;
    private readonly SortedDictionary<ulong, string> _configured;
    private readonly bool _joins;
    private readonly Func<ulong> _random;
    private readonly SortedDictionary<string, MemberReport> _reports = new(StringComparer.Ordinal);

    /// <param name="id">The configured id of this member.</param>
    /// <param name="configured">The addresses of the initial members, including this one, by configured id.</param>
    /// <param name="joins">Whether to wait for an invitation from an existing group.</param>
    /// <param name="record">The stored record, or null if the directory is empty.</param>
    /// <param name="random">The random number generator.</param>
    internal MemberBootstrap(
        ulong id,
        IReadOnlyDictionary<ulong, string> configured,
        bool joins,
        DirectoryRecord? record,
        Func<ulong> random
    )
    {
        _id = id;
        _joins = joins;
        _random = random;
        _configured = new SortedDictionary<ulong, string>(configured.ToDictionary());
        _address = _configured.GetValueOrDefault(id, "");
        _configured[id] = _address;
        Record = record ?? new DirectoryRecord(NextNumber());
        if (_address.Length == 0)
        {
            StartAlone();
        }
    }

    /// <summary>Gets the directory record. Persist it whenever <see cref="Version"/> changes.</summary>
    internal DirectoryRecord Record { get; private set; }

    /// <summary>Gets the number of times <see cref="Record"/> has changed.</summary>
    internal int Version { get; private set; }

    /// <summary>Gets whether the member can start. It must not vote until then.</summary>
    internal bool IsDecided => Record.Id != 0;

    /// <summary>Gets the addresses of the members to poll.</summary>
    internal IEnumerable<string> Peers =>
        _configured
            .Values.Concat(_reports.Values.SelectMany(static r => r.Members).Select(static m => m.Address))
            .Where(a => a.Length > 0 && a != _address)
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal);

    /// <summary>Gets the configured ids of the members that did not answer the last poll.</summary>
    internal IReadOnlyList<ulong> Missing =>
        [.. _configured.Where(m => m.Key != _id && !_reports.ContainsKey(m.Value)).Select(static m => m.Key)];

    /// <summary>Gets the latest reports, by address.</summary>
    internal IReadOnlyDictionary<string, MemberReport> Reports => _reports;

    /// <summary>Processes a member's response.</summary>
    /// <param name="address">The address of the member.</param>
    /// <param name="report">Its report, or null if it did not respond.</param>
    /// <param name="version">
    /// The <see cref="Version"/> when the request was sent. Stale responses are ignored, because they may describe a directory that no
    /// longer exists.
    /// </param>
    internal void Receive(string address, MemberReport? report, int version)
    {
        if (IsDecided || version != Version)
        {
            return;
        }

        if (report is null)
        {
            _reports.Remove(address);
            return;
        }

        _reports[address] = report;
        if (report.Record.Id != 0)
        {
            Follow(report);
        }
        else if (_joins || Record.HasSeenGroup)
        {
            // Keep waiting for the existing group.
        }
        else if (_id == _configured.Keys.First())
        {
            Propose();
        }
        else if (report.ConfiguredId == _configured.Keys.First() && report.Record.History != Record.History)
        {
            Accept(report.Record);
        }
    }

    /// <summary>
    /// Bootstraps a single-member group, unless other members are configured or an existing group is known. A member with an address should
    /// wait before calling this, so that if its group has since grown, the leader has time to connect.
    /// </summary>
    internal void StartAlone()
    {
        if (!IsDecided && !_joins && _configured.Count == 1 && !Record.HasSeenGroup)
        {
            // The first call creates the initial member list, and the second starts the member.
            Propose();
            Propose();
        }
    }

    /// <summary>
    /// Accepts an invitation to a group. Invitations are only sent before the member is added, so the id is safe to use with an empty log.
    /// </summary>
    internal void Invite(ulong history, ulong id)
    {
        if (!IsDecided && _joins && id == _id)
        {
            Change(Record with { History = history, Id = id, First = ImmutableSortedDictionary<ulong, FirstMember>.Empty });
        }
    }

    /// <summary>Returns whether an id was generated for a member that lost its directory.</summary>
    internal static bool IsReplacement(ulong id) => id >= MinNumber;

    /// <summary>Returns the ids that a host used before it lost its directory, and that the group has yet to remove.</summary>
    internal static ulong[] FindPredecessors(ReplaceRequest request, IReadOnlyDictionary<ulong, string> addresses, ConfState members)
    {
        // An earlier replacement id can only be recognized by its address, but hosts can swap addresses. A host has one vote, so if that
        // vote is accounted for, another voter at the same address is a different host.
        bool hasVote = members.IsVoter(request.Id) || members.IsVoter(request.ConfiguredId);
        bool CanBeSameHost(ulong id) => !hasVote || (IsReplacement(id) && !members.IsVoter(id));
        return
        [
            .. addresses
                .Where(m => m.Key != request.Id && (m.Key == request.ConfiguredId || (m.Value == request.Address && CanBeSameHost(m.Key))))
                .Select(static m => m.Key),
        ];
    }

    private void Follow(MemberReport member)
    {
        DirectoryRecord other = member.Record;
        if (other.IsFirst(_id, Record.Directory))
        {
            // This member accepted the initial member list, but missed the group's startup.
            Change(Record with { History = other.History, Id = _id, First = other.First });
        }
        else if (other.History == Record.History && Record.IsFirst(_id))
        {
            // As above, but the other member joined later and does not have the list.
            Change(Record with { Id = _id });
        }
        else if (member.Leader != 0 && member.Members.Any(m => m.Id == _id || (m.Address == _address && _address.Length > 0)))
        {
            Change(
                Record with
                {
                    History = other.History,
                    Id = Record.Directory,
                    First = ImmutableSortedDictionary<ulong, FirstMember>.Empty,
                }
            );
        }
        else if (!Record.HasSeenGroup)
        {
            // Remember the group: it may not respond again for a long time, and the other configured members may be empty too.
            Change(Record with { HasSeenGroup = true });
        }
    }

    private void Propose()
    {
        var first = ImmutableSortedDictionary.CreateBuilder<ulong, FirstMember>();
        bool isAccepted = true;
        foreach ((ulong id, string address) in _configured)
        {
            DirectoryRecord? record;
            if (id == _id)
            {
                record = Record;
            }
            else if (_reports.TryGetValue(address, out MemberReport? r) && r.ConfiguredId == id)
            {
                record = r.Record;
            }
            else
            {
                record = null;
            }

            if (record is null)
            {
                return;
            }

            first.Add(id, new FirstMember(record.Directory, address));
            isAccepted &= record.History == Record.History;
        }

        if (!first.SequenceEqual(Record.First))
        {
            Change(Record with { History = NextNumber(), First = first.ToImmutable() });
        }
        else if (isAccepted)
        {
            Change(Record with { Id = _id });
        }
    }

    private void Accept(DirectoryRecord proposed)
    {
        if (proposed.IsFirst(_id, Record.Directory))
        {
            Change(Record with { History = proposed.History, First = proposed.First });
        }
    }

    private void Change(DirectoryRecord record)
    {
        Record = record;
        Version++;
    }

    // 52-bit numbers don't collide with each other or with configured ids in practice, and JSON represents them exactly.
    private ulong NextNumber() => (_random() >> 13) | MinNumber;
}
