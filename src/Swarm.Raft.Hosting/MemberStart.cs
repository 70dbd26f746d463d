// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Decides how a member with an empty directory starts. It has no clock, disk or network. The caller asks all <see cref="Peers"/> for their
/// reports, and writes <see cref="Record"/> after each change, before another member receives it.
/// <para>The first start of a group needs every configured member once. The member with the lowest id makes a list of all directories. Each
/// other member writes this list to its disk. Then the first member starts, and the others start when they see a started member. A majority
/// of empty directories is not enough: one member may have lost its directory, another one may start for the first time, and the third one
/// may have all data.</para>
/// <para>A member whose directory is not in the list of an existing group has lost its directory. It may have voted, and others may count on
/// entries that it had. So it never uses its old id again. While the group has a leader, it starts as a new member, and the group replaces
/// the old one.</para>
/// </summary>
internal sealed class MemberStart
{
    private const ulong MinNumber = 1UL << 51;
    private readonly ulong _id;
    private readonly string _address;
    private readonly SortedDictionary<ulong, string> _configured;
    private readonly bool _joins;
    private readonly Func<ulong> _random;
    private readonly SortedDictionary<string, MemberReport> _reports = new(StringComparer.Ordinal);

    /// <param name="id">The configured id of this member.</param>
    /// <param name="configured">The addresses of the first members, by configured id. With this member.</param>
    /// <param name="joins">True if this member waits for an invitation of an existing group.</param>
    /// <param name="record">The record in the directory; null if the directory is empty.</param>
    /// <param name="random">Makes random numbers.</param>
    internal MemberStart(ulong id, IReadOnlyDictionary<ulong, string> configured, bool joins, DirectoryRecord? record, Func<ulong> random)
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

    /// <summary>Gets the identity of the directory. Write it when <see cref="Version"/> changes.</summary>
    internal DirectoryRecord Record { get; private set; }

    /// <summary>Gets the number of changes of <see cref="Record"/>.</summary>
    internal int Version { get; private set; }

    /// <summary>Gets whether the member can start. Before that, it must not vote.</summary>
    internal bool IsDecided => Record.Id != 0;

    /// <summary>Gets the addresses of the members to ask.</summary>
    internal IEnumerable<string> Peers =>
        _configured
            .Values.Concat(_reports.Values.SelectMany(static r => r.Members).Select(static m => m.Address))
            .Where(a => a.Length > 0 && a != _address)
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal);

    /// <summary>Gets the configured ids of the members that did not respond to the last question.</summary>
    internal IReadOnlyList<ulong> Missing =>
        [.. _configured.Where(m => m.Key != _id && !_reports.ContainsKey(m.Value)).Select(static m => m.Key)];

    /// <summary>Gets the last reports, by address.</summary>
    internal IReadOnlyDictionary<string, MemberReport> Reports => _reports;

    /// <summary>Includes the response of a member.</summary>
    /// <param name="address">The address of the member.</param>
    /// <param name="report">Its report; null if it did not respond.</param>
    /// <param name="version">The <see cref="Version"/> when the question was sent. A response to an earlier question is ignored, because it
    /// may come from a directory that no longer exists.</param>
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
        else if (_joins || Record.KnowsGroup)
        {
            // It waits for the group.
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
    /// Starts a group with one member, if no other member is configured and no group knows this one. If the member has an address, first wait
    /// for some time: if a group had added members to this one, its leader connects to this address.
    /// </summary>
    internal void StartAlone()
    {
        if (!IsDecided && !_joins && _configured.Count == 1 && !Record.KnowsGroup)
        {
            // The first call makes the list, and the second one starts.
            Propose();
            Propose();
        }
    }

    /// <summary>
    /// Accepts the invitation of a group. The group sends it before it adds the member, and never afterwards. So the member can use this id
    /// although its log is empty.
    /// </summary>
    internal void Invite(ulong history, ulong id)
    {
        if (!IsDecided && _joins && id == _id)
        {
            Change(Record with { History = history, Id = id, First = ImmutableSortedDictionary<ulong, FirstMember>.Empty });
        }
    }

    /// <summary>Returns whether a member received this id because it had lost its directory.</summary>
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
            // This member accepted the list, but did not see the start.
            Change(Record with { History = other.History, Id = _id, First = other.First });
        }
        else if (other.History == Record.History && Record.IsFirst(_id))
        {
            // The same, but the other member joined later and does not know the list.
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
        else if (!Record.KnowsGroup)
        {
            // The other configured members may also be empty, and this response may be the last one for a long time.
            Change(Record with { KnowsGroup = true });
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

    // Numbers with 52 bits have no collisions in practice, differ from all configured ids, and are exact in JSON.
    private ulong NextNumber() => (_random() >> 13) | MinNumber;
}
