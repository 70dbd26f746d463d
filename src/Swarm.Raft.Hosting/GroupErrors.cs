// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Raft.Hosting;

/// <summary>Builds actionable error messages for a group.</summary>
internal static class GroupErrors
{
    /// <summary>Returns recovery advice for an error that stopped a member.</summary>
    internal static string GetRecoveryAdvice(Exception failure, bool isInApply, string directory)
    {
        if (failure is RaftStateException)
        {
            return $"If a majority of the other members is healthy, delete the directory '{directory}' and restart this application. "
                + "It will rejoin as a new member and receive the state.";
        }

        if (isInApply)
        {
            return "The state machine threw this exception. The command remains in the log, so every member will stop at it, "
                + "even after a restart. Fix Apply so that it handles this command, then deploy the new version to all members.";
        }

        return "Fix the cause, then restart this application.";
    }

    /// <summary>Explains why a member with an empty directory has not started yet, and what to do.</summary>
    internal static string DescribeStartupWait(RaftGroupOptions options, MemberBootstrap start)
    {
        string add = $"AddMemberAsync({options.Id}, \"{options.Members.GetValueOrDefault(options.Id)}\")";
        MemberReport[] group = [.. start.Reports.Values.Where(static r => r.Record.Id != 0)];
        if (group.Length > 0 && group.All(static r => r.Leader == 0))
        {
            return "The group currently has no leader. This member will join once a majority of the others have elected one.";
        }

        if (options.Join)
        {
            return $"It will join a group when {add} is called on another member.";
        }

        if (group.Length == 0 && (start.Record.HasSeenGroup || start.Reports.Values.Any(static r => r.Record.HasSeenGroup)))
        {
            return "A group with existing data responded earlier but is no longer responding. Start its members. "
                + "If its data has been lost, stop all members, delete their directories, and restart them.";
        }

        if (start.Missing.Count == 0 && group.Length == 0)
        {
            return "It will start shortly.";
        }

        return group.Length > 0
            ? $"The group exists, but member {options.Id} was removed from it. To add it again, start it with a new ID, "
                + "an empty directory and Join = true, and call AddMemberAsync on another member."
            : "All members must be running when a group starts for the first time. These members have not responded yet: "
                + $"{string.Join(", ", start.Missing.Select(id => $"{id} ({options.Members[id]})"))}. Start them, or check the network.";
    }

    /// <summary>Describes a group that has permanently lost quorum.</summary>
    /// <param name="group">The name of the group.</param>
    /// <param name="lost">The ids of the members that lost their directories.</param>
    /// <param name="reports">The other members' reports.</param>
    internal static string DescribeLostQuorum(string group, ulong[] lost, ICollection<MemberReport> reports)
    {
        MemberReport best = MemberReport.FindLatest(reports);
        ulong[] silent =
        [
            .. reports
                .MaxBy(static r => r.Applied)!
                .Members.Where(static m => m.CanVote)
                .Select(static m => m.Id)
                .Except(lost)
                .Except(reports.Select(static r => r.Record.Id)),
        ];
        return $"The Raft group '{group}' has stopped: the directories of members {string.Join(", ", lost)} were lost, "
            + "and the remaining members do not form a quorum. "
            + (silent.Length == 0 ? "" : $"First start members {string.Join(", ", silent)}, which may have newer entries. ")
            + "If one of the lost directories still exists, restore it and restart that member. "
            + $"Otherwise, start member {best.ConfiguredId}, which has the latest state, "
            + $"with ForceNewGroup = \"{best.Record.History.ToString("x", CultureInfo.InvariantCulture)}\". "
            + "Then add the other members again with new IDs.";
    }

    /// <summary>Describes a group without a leader.</summary>
    /// <param name="group">The name of the group.</param>
    /// <param name="members">The ids of all members.</param>
    /// <param name="unreachable">The ids of the members that this member cannot reach.</param>
    internal static string DescribeNoLeader(string group, IEnumerable<ulong> members, IEnumerable<ulong> unreachable)
    {
        ulong[] all = [.. members];
        ulong[] missing = [.. unreachable.Intersect(all)];
        string ids = string.Join(", ", missing);
        return missing.Length == 0
            ? $"The Raft group '{group}' currently has no leader. Try again later."
            : $"The Raft group '{group}' currently has no leader, and {missing.Length} of its {all.Length} members cannot be reached: "
                + $"{ids}. Start them, or check the network.";
    }
}
