// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>The released commits in <c>eng/baselines</c>, whose data and documented programs must keep working.</summary>
public static class Baselines
{
    /// <summary>Gets the commits, oldest first.</summary>
    public static IReadOnlyList<string> Commits { get; } = File.ReadAllLines(Path.Combine(Tool.Root, "eng", "baselines"));

    /// <summary>Builds a program of a commit, and returns its path. For "source", it returns the commit's folder. Builds are reused.</summary>
    public static async Task<string> BuildAsync(string program, string commit) =>
        (await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "eng", "labs", "previous-build.sh"), null, program, commit))
            .Succeeded()
            .Lines[^1];

    /// <summary>Returns whether an upgrade step in the changelog is marked with <c>&lt;!-- breaks COMMIT PATH --&gt;</c>.</summary>
    public static bool HasUpgradeStep(string commit, string path) =>
        File.ReadAllText(Path.Combine(Tool.Root, "CHANGELOG.md"))
            .Contains($"<!-- breaks {commit[..9]} {path} -->", StringComparison.Ordinal);
}
