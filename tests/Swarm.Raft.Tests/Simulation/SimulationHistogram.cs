// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Raft.Tests.Simulation;

/// <summary>Summarizes the events of many seeds, to show whether the runs covered enough.</summary>
internal static class SimulationHistogram
{
    internal static string Of(List<RaftSimulationReport> reports)
    {
        var text = new StringBuilder();
        if (reports.Count == 0)
        {
            return "no seed has ended";
        }

        text.AppendLine(CultureInfo.InvariantCulture, $"{reports.Count} seeds             min      10 %    median      90 %       max");
        Line("virtual seconds ", static r => (long)r.Elapsed.TotalSeconds);
        Line("delivered       ", static r => r.Delivered);
        Line("acknowledged    ", static r => r.Acknowledged);
        Line("unknown         ", static r => r.Unknown);
        Line("committed       ", static r => (long)r.Committed);
        Line("leader changes  ", static r => r.LeaderChanges);
        Line("kinds of fault  ", static r => r.Faults.Count);
        Line("faults          ", static r => r.Faults.Values.Sum());
        var kinds = reports.SelectMany(static r => r.Faults).GroupBy(static f => f.Key).OrderBy(static g => g.Key, StringComparer.Ordinal);
        return text.Append(string.Join(", ", kinds.Select(static g => $"{g.Key} {g.Sum(static f => f.Value)}"))).ToString();

        void Line(string name, Func<RaftSimulationReport, long> of)
        {
            long[] sorted = [.. reports.Select(of).Order()];
            long At(int percent) => sorted[(sorted.Length - 1) * percent / 100];
            text.AppendLine(CultureInfo.InvariantCulture, $"{name} {At(0), 9} {At(10), 9} {At(50), 9} {At(90), 9} {At(100), 9}");
        }
    }

    internal static void DemandMedians(List<RaftSimulationReport> reports)
    {
        Demand("virtual seconds", 60, static r => (long)r.Elapsed.TotalSeconds);
        Demand("delivered messages", 2000, static r => r.Delivered);
        Demand("acknowledged operations", 50, static r => r.Acknowledged);
        Demand("leader changes", 1, static r => r.LeaderChanges);
        Demand("kinds of fault", 3, static r => r.Faults.Count);

        void Demand(string what, long min, Func<RaftSimulationReport, long> of)
        {
            long median = reports.Select(of).Order().ElementAt(reports.Count / 2);
            Assert.True(median >= min, $"the median of {what} is {median}: less than {min}");
        }
    }
}
