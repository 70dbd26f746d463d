// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>Creates a <c>bin</c> directory with launcher scripts for the executables used in the documentation.</summary>
internal static class Launcher
{
    private const UnixFileMode AllUsers =
        UnixFileMode.UserRead
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherExecute;

    /// <summary>Creates the scripts and makes them world-executable, because tasks may run as <c>nobody</c>.</summary>
    /// <param name="directory">The directory in which to create <c>bin</c>.</param>
    public static void CreateAll(string directory)
    {
        File.SetUnixFileMode(directory, AllUsers);
        string bin = Directory.CreateDirectory(Path.Combine(directory, "bin")).FullName;
        foreach (string name in (string[])["swarmd", "swarmctl", "WebReplica"])
        {
            string launcher = Path.Combine(bin, name);
            File.WriteAllText(launcher, $"#!/bin/sh\nexec \"{Tool.Path(name)}\" \"$@\"\n");
            File.SetUnixFileMode(launcher, AllUsers);
        }
    }
}
