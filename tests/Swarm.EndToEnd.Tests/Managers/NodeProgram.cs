// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Managers.Tests;

/// <summary>A version of swarmd.</summary>
/// <param name="Path">The path of the executable.</param>
/// <param name="KeepsTasks">Whether this version supports --keep-tasks, which leaves tasks running while the node is stopped.</param>
internal sealed record NodeProgram(string Path, bool KeepsTasks)
{
    private const string KeepTasks = "--keep-tasks";

    /// <summary>Gets swarmd from the latest build.</summary>
    public static NodeProgram Current { get; } = new(Tool.Path("swarmd"), KeepsTasks: true);

    /// <summary>Gets the arguments to pass on every start.</summary>
    public string[] Arguments => KeepsTasks ? [KeepTasks] : [];

    /// <summary>Builds swarmd from the commit in <c>eng/previous-version</c>. Later calls reuse the build.</summary>
    public static async Task<NodeProgram> BuildPreviousAsync()
    {
        string script = System.IO.Path.Combine(Tool.Root, "eng", "labs", "previous-build.sh");
        string path = (await Tool.RunLongProgramAsync(script, null)).Succeeded().Lines[^1];
        string help = (await Tool.RunProgramAsync(path, null, "--help")).Succeeded().Output;
        return new NodeProgram(path, help.Contains(KeepTasks, StringComparison.Ordinal));
    }
}
