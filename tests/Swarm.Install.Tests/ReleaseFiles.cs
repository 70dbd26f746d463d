// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>The release files that users install. eng/release/release.sh builds them once for all tests.</summary>
internal static class ReleaseFiles
{
    private static readonly Lazy<Task<string>> Created = new(CreateAsync);
    private static readonly SemaphoreSlim OneBuild = new(1);

    /// <summary>Gets the folder that contains the files, building them on the first call.</summary>
    public static Task<string> GetFolderAsync() => Created.Value;

    /// <summary>Gets the path of a file.</summary>
    /// <param name="pattern">The name, with <c>*</c> for the version.</param>
    public static async Task<string> GetAsync(string pattern) => Assert.Single(Directory.GetFiles(await GetFolderAsync(), pattern));

    /// <summary>Runs eng/release/release.sh.</summary>
    public static Task ReleaseAsync(params string[] arguments) =>
        BuildAsync(Path.Combine(Tool.Root, "eng", "release", "release.sh"), arguments);

    /// <summary>
    /// Runs a build. Builds are serialized, because two builds of the same repository would overwrite each other's files.
    /// </summary>
    public static async Task BuildAsync(string program, params string[] arguments)
    {
        // Without these variables, build servers would keep running and hold the output pipe open.
        var environment = new Dictionary<string, string> { ["MSBUILDDISABLENODEREUSE"] = "1", ["UseSharedCompilation"] = "false" };
        await OneBuild.WaitAsync();
        try
        {
            (await Tool.RunLongProgramAsync(program, environment, arguments)).Succeeded();
        }
        finally
        {
            OneBuild.Release();
        }
    }

    private static async Task<string> CreateAsync()
    {
        string folder = Path.Combine(Tool.Root, "artifacts", "release-test");
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }

        await using BaseImageRegistry registry = await BaseImageRegistry.StartAsync();
        await ReleaseAsync("--out", folder, "--base-image", registry.Image, "programs", "deb", "image");
        return folder;
    }
}
