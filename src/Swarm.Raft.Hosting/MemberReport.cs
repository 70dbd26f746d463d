// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>The information that a member gives to members that are starting, or that have no leader.</summary>
/// <param name="ConfiguredId">The id in the options of the member. It stays the same if the directory is lost.</param>
/// <param name="Record">The identity of its directory.</param>
internal sealed record MemberReport(ulong ConfiguredId, DirectoryRecord Record)
{
    /// <summary>Gets the leader that the member knows; 0 if there is none.</summary>
    internal ulong Leader { get; init; }

    /// <summary>Gets the last applied entry.</summary>
    internal ulong Applied { get; init; }

    /// <summary>Gets the term and the index of the last entry in the log. It can be committed before this member knows that.</summary>
    internal (ulong Term, ulong Index) Last { get; init; }

    /// <summary>Gets the members of the group after the last applied entry.</summary>
    internal IReadOnlyList<ReportedMember> Members { get; init; } = [];

    internal byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var to = new BinaryWriter(bytes);
        byte[] record = Record.Encode();
        to.Write(ConfiguredId);
        to.Write(record.Length);
        to.Write(record);
        to.Write(Leader);
        to.Write(Applied);
        to.Write(Last.Term);
        to.Write(Last.Index);
        to.Write(Members.Count);
        foreach (ReportedMember member in Members)
        {
            byte[] address = Encoding.UTF8.GetBytes(member.Address);
            to.Write(member.Id);
            to.Write((byte)((member.IsVoter ? 1 : 0) + (member.IsOutgoingVoter ? 2 : 0)));
            to.Write(address.Length);
            to.Write(address);
        }

        return bytes.ToArray();
    }

    /// <exception cref="FormatException">The data is not a report of this version.</exception>
    internal static MemberReport Decode(ReadOnlyMemory<byte> data)
    {
        var from = new LittleEndianReader(data);
        var report = new MemberReport(from.ReadUInt64(), DirectoryRecord.Decode(from.ReadBytes()))
        {
            Leader = from.ReadUInt64(),
            Applied = from.ReadUInt64(),
            Last = (from.ReadUInt64(), from.ReadUInt64()),
        };
        var members = new ReportedMember[from.ReadCount(13)];
        for (int i = 0; i < members.Length; i++)
        {
            ulong id = from.ReadUInt64();
            byte votes = from.ReadByte();
            members[i] = new ReportedMember(id, (votes & 1) != 0, Encoding.UTF8.GetString(from.ReadBytes().Span), (votes & 2) != 0);
        }

        from.End();
        return report with { Members = members };
    }

    /// <summary>Finds the voters that lost their directories, if the other voters are no majority. A joint configuration needs two.</summary>
    /// <param name="reports">The reports of all members, by address. Members that do not respond are missing.</param>
    /// <returns>The ids of the lost voters; empty if the group can still have a leader.</returns>
    internal static ulong[] FindLostQuorum(IReadOnlyDictionary<string, MemberReport> reports)
    {
        MemberReport? newest = reports.Values.Where(static r => r.Record.Id != 0).MaxBy(static r => r.Applied);
        if (newest is null || reports.Values.Any(static r => r.Leader != 0))
        {
            return [];
        }

        // An answer from a voter's last known address doesn't count if it came from another member that moved there.
        bool HasHostAnswered(ReportedMember voter) =>
            reports.Values.Any(r => r.ConfiguredId == voter.Id)
            || (
                reports.TryGetValue(voter.Address, out MemberReport? answer)
                && !newest.Members.Any(m => (m.Id == answer.Record.Id || m.Id == answer.ConfiguredId) && m.Address != voter.Address)
            );

        ulong[] lost =
        [
            // Another program can have the earlier address of a voter that moved. And a first member may not have started yet.
            .. newest
                .Members.Where(m =>
                    m.CanVote
                    && HasHostAnswered(m)
                    && !reports.Values.Any(r => r.Record.Id == m.Id || newest.Record.IsFirst(m.Id, r.Record.Directory))
                )
                .Select(static m => m.Id),
        ];
        var voters = new ConfState(
            newest.Members.Where(static m => m.IsVoter).Select(static m => m.Id),
            votersOutgoing: newest.Members.Where(static m => m.IsOutgoingVoter).Select(static m => m.Id)
        );
        return Majority.Vote(voters, id => !lost.Contains(id)) == VoteResult.Lost ? lost : [];
    }

    /// <summary>Finds the member that can continue alone with the fewest lost entries.</summary>
    /// <param name="reports">The reports of all members. At least one of them has started.</param>
    internal static MemberReport FindLatest(IEnumerable<MemberReport> reports) =>
        // Only a voter can continue alone. The last applied entry is not enough: later entries can also be committed.
        reports.Where(static r => r.Record.Id != 0).MaxBy(static r => (r.Members.Any(m => m.CanVote && m.Id == r.Record.Id), r.Last))!;
}

/// <summary>A member of a group, as another member knows it.</summary>
/// <param name="Id">Its id in the group.</param>
/// <param name="IsVoter">Whether it can vote.</param>
/// <param name="Address">Its address; empty if it is unknown.</param>
/// <param name="IsOutgoingVoter">Whether it can vote in the other half of a joint configuration.</param>
internal readonly record struct ReportedMember(ulong Id, bool IsVoter, string Address, bool IsOutgoingVoter = false)
{
    internal bool CanVote => IsVoter || IsOutgoingVoter;

    internal static ReportedMember Create(ConfState members, ulong id, string address) =>
        new(id, members.Voters.Contains(id), address, members.VotersOutgoing.Contains(id));
}
