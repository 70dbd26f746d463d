// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>The status that a member reports to peers that are starting or have no leader.</summary>
/// <param name="ConfiguredId">The member's configured id, which stays the same if its directory is lost.</param>
/// <param name="Record">The member's directory record.</param>
internal sealed record MemberReport(ulong ConfiguredId, DirectoryRecord Record)
{
    /// <summary>Gets the leader known to the member, or 0 if there is none.</summary>
    internal ulong Leader { get; init; }

    /// <summary>Gets the index of the last applied entry.</summary>
    internal ulong Applied { get; init; }

    /// <summary>Gets the term and index of the last log entry, which may be committed without this member knowing yet.</summary>
    internal (ulong Term, ulong Index) Last { get; init; }

    /// <summary>Gets the group's membership as of the last applied entry.</summary>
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

    /// <exception cref="FormatException">The data is malformed or has an unsupported version.</exception>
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

        from.EnsureConsumed();
        return report with { Members = members };
    }

    /// <summary>
    /// Finds the voters that lost their directories, if the rest cannot form a quorum. A joint configuration needs a majority in both
    /// halves.
    /// </summary>
    /// <param name="reports">The reports from the members that responded, by address.</param>
    /// <returns>The ids of the lost voters, or an empty array if the group can still elect a leader.</returns>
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
            // Another process may have taken over a voter's old address, and an initial member may not have started yet.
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
        return MembershipRules.IsQuorumLost(voters, lost) ? lost : [];
    }

    /// <summary>Finds the member that would lose the fewest entries by continuing alone.</summary>
    /// <param name="reports">The members' reports. At least one member must have started.</param>
    internal static MemberReport FindLatest(IEnumerable<MemberReport> reports) =>
        // Only a voter can continue alone. Compare last log entries, because unapplied entries may also be committed.
        reports.Where(static r => r.Record.Id != 0).MaxBy(static r => (r.Members.Any(m => m.CanVote && m.Id == r.Record.Id), r.Last))!;
}

/// <summary>A group member, as reported by another member.</summary>
/// <param name="Id">Its id in the group.</param>
/// <param name="IsVoter">Whether it can vote.</param>
/// <param name="Address">Its address, or an empty string if unknown.</param>
/// <param name="IsOutgoingVoter">Whether it votes in the outgoing half of a joint configuration.</param>
internal readonly record struct ReportedMember(ulong Id, bool IsVoter, string Address, bool IsOutgoingVoter = false)
{
    internal bool CanVote => IsVoter || IsOutgoingVoter;

    internal static ReportedMember Create(ConfState members, ulong id, string address) =>
        new(id, members.Voters.Contains(id), address, members.VotersOutgoing.Contains(id));
}
