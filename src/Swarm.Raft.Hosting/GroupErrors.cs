// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Raft.Hosting;

/// <summary>Builds actionable error messages for a group.</summary>
internal static class GroupErrors
{
    /// <summary>Returns recovery advice for an error that stopped a member.</summary>
    internal static string GetAdvice(Exception failure, bool isInApply, string directory)
    {
        if (failure is RaftStateException)
        {
            return $"If a majority of the other members is healthy, delete the directory '{directory}' and start this program again. "
                + "It then returns as a new member and receives the state.";
        }

        if (isInApply)
        {
            return "The state machine has thrown this exception. The command stays in the log, so each member stops at it, also after a restart. "
                + "Change Apply so that it handles this command, then start the new program on all members.";
        }

        return "Correct the cause, then start this program again.";
    }

    /// <summary>Explains why a member with an empty directory has not started yet, and what to do.</summary>
    internal static string DescribeStart(RaftGroupOptions options, MemberStart start)
    {
        string add = $"AddMemberAsync({options.Id}, \"{options.Members.GetValueOrDefault(options.Id)}\")";
        MemberReport[] group = [.. start.Reports.Values.Where(static r => r.Record.Id != 0)];
        if (group.Length > 0 && group.All(static r => r.Leader == 0))
        {
            return "The group has no leader now. This program returns when a majority of the other members runs.";
        }

        if (options.Join)
        {
            return $"It joins a group after a call of {add} on another member.";
        }

        if (group.Length == 0 && (start.Record.KnowsGroup || start.Reports.Values.Any(static r => r.Record.KnowsGroup)))
        {
            return "A group with data responded before, but does not respond now. Start the programs of its members. "
                + "If its data is lost, stop all programs, delete the directories of all members, and start the programs again.";
        }

        if (start.Missing.Count == 0 && group.Length == 0)
        {
            return "It starts in a moment.";
        }

        return group.Length > 0
            ? $"The group exists, but member {options.Id} was removed from it. To add this program again, start it with a new id, "
                + "an empty directory and Join = true, and call AddMemberAsync on another member."
            : "The first start of a group needs all its members once. These did not respond yet: "
                + $"{string.Join(", ", start.Missing.Select(id => $"{id} ({options.Members[id]})"))}. Start their programs, or check the network.";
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
        return $"The Raft group '{group}' has stopped: the directories of the members {string.Join(", ", lost)} were lost, "
            + "and the others are no majority. "
            + (
                silent.Length == 0
                    ? ""
                    : $"First start the programs of the members {string.Join(", ", silent)}, which can have later entries. "
            )
            + "If one of the lost directories still exists, put it back and start its program again. "
            + $"Otherwise, start the program of member {best.ConfiguredId}, which has the latest state, "
            + $"with ForceNewGroup = \"{best.Record.History.ToString("x", CultureInfo.InvariantCulture)}\". "
            + "Then add the other members again with new ids.";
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
            ? $"The Raft group '{group}' has no leader now. Try again later."
            : $"The Raft group '{group}' has no leader now, and {missing.Length} of its {all.Length} members cannot be reached: {ids}. Start their programs, or check the network.";
    }
}
