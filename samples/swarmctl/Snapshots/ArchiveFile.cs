// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The file that an export writes or an import reads, where "-" is a standard stream.</summary>
internal static class ArchiveFile
{
    public const string Standard = "-";

    public static Argument<string> Destination() => new("file") { Description = "Path of the file to write, or - for standard output" };

    public static Argument<string> Source() => new("file") { Description = "Path of the file to read, or - for standard input" };

    public static Option<bool> Overwrite() =>
        new("--force", "-f") { Description = "Overwrite an existing file after the export is complete" };

    public static Stream Open(Invocation run, string path)
    {
        Cli.Require(path.Length > 0, "specify a file, or - for standard input");
        if (path != Standard)
        {
            Cli.Require(!Directory.Exists(path), $"{path} is a directory, not a file");
            return File.OpenRead(path);
        }

        StandardStreams streams = run.Cli.OpenStreams();
        Cli.Require(!streams.HasTerminal, "standard input is a terminal. Redirect it, or specify a file");
        return streams.Input;
    }

    /// <summary>Writes a file that appears under its name only once it is complete. On Unix, only its owner can read it.</summary>
    public static async Task WriteAsync(Invocation run, string path, bool overwrite, Func<Stream, Task> write)
    {
        if (path == Standard)
        {
            Cli.Require(!run.Cli.IsLive, "standard output is a terminal. Redirect it, or specify a file");
            await write(run.Cli.OpenStreams().Output);
            return;
        }

        // Renaming would replace a device such as /dev/stdout instead of writing to it.
        Cli.Require(
            path.Length > 0 && !Directory.Exists(path) && Path.GetDirectoryName(path) != "/dev",
            "specify a file, or - for standard output"
        );
        Cli.Require(overwrite || !File.Exists(path), $"{path} already exists. Use --force to overwrite it");
        string directory = Path.GetDirectoryName(Path.GetFullPath(path))!;
        Cli.Require(Directory.Exists(directory), $"the directory {directory} does not exist");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        string aside = $"{path}.{IIdGenerator.Default.NewId()[..8]}.tmp";
        try
        {
            await using (FileStream file = new(aside, options))
            {
                await write(file);
                await file.FlushAsync(run.Cancellation);
                RandomAccess.FlushToDisk(file.SafeFileHandle);
            }

            File.Move(aside, path, overwrite);
        }
        finally
        {
            File.Delete(aside);
        }
    }
}
