// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>Creates the folder <c>bin</c> with the programs that documents use.</summary>
internal static class Launcher
{
    private const UnixFileMode Everybody =
        UnixFileMode.UserRead
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherExecute;

    /// <summary>Creates the programs. Tasks can run as the user nobody, who must be able to start them.</summary>
    /// <param name="directory">The directory that gets the folder.</param>
    public static void CreateAll(string directory)
    {
        File.SetUnixFileMode(directory, Everybody);
        string bin = Directory.CreateDirectory(Path.Combine(directory, "bin")).FullName;
        foreach (string name in (string[])["swarmd", "swarmctl", "WebReplica"])
        {
            string launcher = Path.Combine(bin, name);
            File.WriteAllText(launcher, $"#!/bin/sh\nexec \"{Tool.Path(name)}\" \"$@\"\n");
            File.SetUnixFileMode(launcher, Everybody);
        }
    }
}
