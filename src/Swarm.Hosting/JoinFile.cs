// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Reads and writes a join file: everything that a new node needs to join the cluster. Thread-safe, also if several processes use the same
/// file.
/// </summary>
/// <remarks>
/// <para>The file is a text. Each line is a keyword, a space and a value. Empty lines and lines that start with # are ignored:</para>
/// <code>
/// token SWMTKN-1-…
/// manager 10.0.0.5:4242
/// manager 10.0.0.6:4242
/// </code>
/// <para>The first node creates the file. Each manager with the same setting then keeps the file up to date. Only the user who runs the
/// node can read the file, because everyone who has the token can add workers. If the file already contains the token of another cluster,
/// it does not change, and the node does not start.</para>
/// </remarks>
public sealed class JoinFile : IJoinTokenProvider, IJoinTokenPublisher, IManagerDiscovery
{
    private const int MaxBytes = 64 * 1024;
    private const int MaxLockAttempts = 50;
    private const string TokenKeyword = "token ";
    private const string ManagerKeyword = "manager ";
    private static readonly TimeSpan LockRetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>Creates an object for a file. This does not access the file yet.</summary>
    /// <param name="path">The path of the file. Its directory is created when the file is written.</param>
    public JoinFile(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        FullPath = Path.GetFullPath(path);
    }

    /// <summary>Gets the absolute path of the file.</summary>
    public string FullPath { get; }

    /// <inheritdoc/>
    public ValueTask<string?> GetTokenAsync(CancellationToken cancellationToken = default) => new(Read().Token?.Text);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) => new(Read().Managers);

    /// <inheritdoc/>
    public async ValueTask PublishAsync(string token, IReadOnlyList<string> managers, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(managers);
        JoinToken own = JoinToken.Parse(token);
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(FullPath)!);

            // The lock file prevents that another process writes between this read and the write.
            using FileStream held = await LockAsync(cancellationToken);
            if (Read().Token is { } known && known.RootDigest != own.RootDigest)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{FullPath} contains the join token of another cluster. The node does not create a second cluster. "
                        + "Use the state directory of the existing cluster. "
                        + "Or, for a new cluster, delete the file and all state directories."
                );
            }

            SafeFile.WriteNew(FullPath, Encoding.ASCII.GetBytes(Format(token, managers)));
            File.Move(FullPath + SafeFile.NewSuffix, FullPath, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"cannot write the join file {FullPath}: {e.Message.TrimEnd('.')}",
                e
            );
        }
    }

    private static string Format(string token, IReadOnlyList<string> managers) =>
        new StringBuilder()
            .Append("# Everyone who has this file can add workers to the cluster. A node reads it with SwarmNodeOptions.JoinFile.\n")
            .Append(TokenKeyword)
            .Append(token)
            .Append('\n')
            .AppendJoin("", managers.Select(static address => $"{ManagerKeyword}{address}\n"))
            .ToString();

    // All managers write after the same change. If they are on one machine, they must wait for each other.
    private async Task<FileStream> LockAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return SafeFile.OpenLocked(FullPath + ".lock", FileMode.OpenOrCreate);
            }
            catch (IOException) when (attempt < MaxLockAttempts)
            {
                await Task.Delay(LockRetryDelay, cancellationToken);
            }
        }
    }

    private (JoinToken? Token, IReadOnlyList<string> Managers) Read()
    {
        JoinToken? token = null;
        var managers = new List<string>();
        string[] lines = ReadLines();
        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i].Trim();
            if (line.StartsWith(TokenKeyword, StringComparison.Ordinal))
            {
                token = JoinToken.Parse(line[TokenKeyword.Length..].Trim());
            }
            else if (line.StartsWith(ManagerKeyword, StringComparison.Ordinal))
            {
                string address = line[ManagerKeyword.Length..].Trim();
                NodeAddresses.RequireHostAndPort(address, $"{FullPath}, line {i + 1}");
                managers.Add(address);
            }
            else if (line.Length > 0 && line[0] != '#')
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"line {i + 1} of the join file {FullPath} is not valid. "
                        + $"A line must start with '{TokenKeyword}', '{ManagerKeyword}' or '#'."
                );
            }
        }

        return (token, managers);
    }

    private string[] ReadLines()
    {
        try
        {
            return new FileInfo(FullPath) is { Exists: true, Length: > MaxBytes }
                ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{FullPath} is too large to be a join file")
                : File.ReadAllLines(FullPath);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"cannot read the join file {FullPath}: {e.Message.TrimEnd('.')}", e);
        }
    }
}
