// SPDX-License-Identifier: Apache-2.0
namespace Swarm.DockerClients.Tests.Replay;

/// <summary>The result of a replayed run.</summary>
/// <param name="Run">The recorded run.</param>
/// <param name="Differences">The differences from the recorded run; empty if both match.</param>
internal sealed record ReplayedRun(CapturedRun Run, IReadOnlyList<string> Differences)
{
    /// <summary>Compares a replayed run with the recording.</summary>
    public static ReplayedRun Compare(CapturedRun run, int exitCode, string output, string error)
    {
        var differences = new List<string>();
        if (exitCode != run.ExitCode)
        {
            differences.Add($"exit code: recorded {run.ExitCode}, here {exitCode}");
        }

        differences.AddRange(Compare(run, run.Output, output));
        differences.AddRange(Compare(run, run.Error, error));
        return new ReplayedRun(run, differences);
    }

    /// <summary>Gets whether both output streams contain all the recorded lines.</summary>
    public static bool HasAllLines(CapturedRun run, string output, string error) =>
        !ComparableOutput.Create(run, run.Output).Except(ComparableOutput.Create(run, output)).Any()
        && !ComparableOutput.Create(run, run.Error).Except(ComparableOutput.Create(run, error)).Any();

    public override string ToString() => $"#{Run.Id} $ {Run.Command}\n" + string.Concat(Differences.Select(static d => $"    {d}\n"));

    private static IEnumerable<string> Compare(CapturedRun run, string recorded, string repeated)
    {
        IReadOnlyList<string> expected = ComparableOutput.Create(run, recorded);
        IReadOnlyList<string> actual = ComparableOutput.Create(run, repeated);
        if (run.IsPartial)
        {
            return expected.Except(actual).Select(static l => "recorded: " + l);
        }

        if (expected.SequenceEqual(actual))
        {
            return [];
        }

        string[] differences =
        [
            .. Subtract(expected, actual).Select(static l => "recorded: " + l),
            .. Subtract(actual, expected).Select(static l => "here:     " + l),
        ];
        return differences.Length > 0 ? differences : ["the lines have another order: " + string.Join(" | ", actual)];
    }

    // Unlike Except, this preserves duplicates.
    private static List<string> Subtract(IEnumerable<string> lines, IEnumerable<string> others)
    {
        List<string> rest = [.. lines];
        foreach (string line in others)
        {
            rest.Remove(line);
        }

        return rest;
    }
}
