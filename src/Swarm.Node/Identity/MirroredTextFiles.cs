// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Stores small text files with checksummed backups. An intact backup wins and overwrites a file that differs. Different files may be
/// accessed concurrently.
/// </summary>
internal sealed class MirroredTextFiles(string directory, string copies, ILogger logger)
{
    /// <returns>The lines, or an empty array if the file does not exist.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: an I/O error occurred.</exception>
    public string[] Read(string name)
    {
        string file = Path.Combine(directory, name);
        string text = ReadText(file);
        if (ReadText(Path.Combine(copies, name)).Split('\n', 2) is [var checksum, var copy] && checksum == Checksum(copy) && copy != text)
        {
            Replace(file, text = copy);
            HostingLog.RestoredFromCopy(logger, file);
        }

        return text.Split('\n', StringSplitOptions.TrimEntries)[..^1];
    }

    /// <exception cref="SwarmException">FailedPrecondition: an I/O error occurred.</exception>
    public void Write(string name, IEnumerable<string> lines)
    {
        string text = string.Concat(lines.Select(static line => line + "\n"));
        Guard(copies, () => PrivateFiles.CreateDirectory(copies));
        Replace(Path.Combine(copies, name), $"{Checksum(text)}\n{text}");
        Replace(Path.Combine(directory, name), text);
    }

    /// <exception cref="SwarmException">FailedPrecondition: an I/O error occurred.</exception>
    public void Delete(string name)
    {
        foreach (string file in new[] { Path.Combine(copies, name), Path.Combine(directory, name) }.Where(File.Exists))
        {
            Guard(file, () => File.Delete(file));
        }
    }

    /// <summary>Lists the files whose names start with a prefix, even if only their copy remains.</summary>
    /// <exception cref="SwarmException">FailedPrecondition: an I/O error occurred.</exception>
    public string[] FindNames(string prefix)
    {
        List<string> files = [];
        foreach (string folder in new[] { copies, directory }.Where(Directory.Exists))
        {
            Guard(folder, () => files.AddRange(Directory.EnumerateFiles(folder, prefix + "*")));
        }

        return [.. files.Select(static file => Path.GetFileName(file)).Distinct()];
    }

    private static string Checksum(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    private static string ReadText(string file)
    {
        string text = "";
        Guard(file, () => text = File.Exists(file) ? File.ReadAllText(file) : "");
        return text;
    }

    private static void Replace(string file, string text) => Guard(file, () =>
        {
            SafeFile.WriteNew(file, Encoding.UTF8.GetBytes(text));
            SafeFile.ReplaceWithNew(file);
            PrivateFiles.SyncDirectory(Path.GetDirectoryName(file)!);
        });

    private static void Guard(string file, Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot read or write {file}: {e.Message.TrimEnd('.')}", e);
        }
    }
}
