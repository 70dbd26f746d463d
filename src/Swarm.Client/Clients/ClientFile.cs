// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Client;

/// <summary>
/// Holds everything needed to connect to a cluster remotely: the manager addresses, the root certificate, and the client's certificate and
/// private key. Treat it as a secret. Immutable.
/// </summary>
public sealed class ClientFile
{
    /// <summary>The conventional extension for client files.</summary>
    public const string Extension = ".swarm";

    internal const string CreateHint = "Create a new file on a manager: swarmctl client create NAME (in C#: Clients.CreateAsync)";

    /// <summary>Creates a client file in memory.</summary>
    /// <param name="name">The name of the client.</param>
    /// <param name="managers">One or more manager addresses, as HOST:PORT.</param>
    /// <param name="credentials">The client's certificates and private key.</param>
    /// <exception cref="SwarmException">InvalidArgument: the address list is empty or contains an invalid address.</exception>
    internal ClientFile(string name, IEnumerable<string> managers, ClientCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(managers);
        ArgumentNullException.ThrowIfNull(credentials);
        Name = name;
        Managers = ManagerAddresses.Check(managers);
        Credentials = credentials;
    }

    /// <summary>Gets the name of the client.</summary>
    public string Name { get; }

    /// <summary>Gets the client ID, which <see cref="ClientOperations.RevokeAsync"/> accepts.</summary>
    public string ClientId => Credentials.ClientId;

    /// <summary>Gets the manager addresses, as HOST:PORT.</summary>
    public IReadOnlyList<string> Managers { get; }

    /// <summary>Gets the client's certificates and private key.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ClientCredentials Credentials { get; }

    /// <summary>Loads a client file from disk.</summary>
    /// <param name="path">The path of the file.</param>
    /// <returns>The parsed client file.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the file cannot be read. InvalidArgument: it is not a valid client file. The message says why.
    /// </exception>
    public static ClientFile Load(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        byte[] text;
        try
        {
            text = Encoding.UTF8.GetBytes(UserFiles.ReadText(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"cannot read the client file {path}: {FileErrors.Explain(path, e).TrimEnd('.')}. {CreateHint}",
                e
            );
        }

        return Read(text, path);
    }

    /// <summary>Parses a client file from a string, such as one read from a secret store.</summary>
    /// <param name="text">The file contents.</param>
    /// <returns>The parsed client file.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the string is not a valid client file. The message explains why.</exception>
    public static ClientFile Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Read(Encoding.UTF8.GetBytes(text), "the provided string");
    }

    /// <summary>Saves to a new file that only the current user can read (mode 0600).</summary>
    /// <param name="path">The path of the file.</param>
    /// <exception cref="SwarmException">AlreadyExists: the file exists. ResourceExhausted: the file cannot be written.</exception>
    public void Save(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        if (Path.Exists(path))
        {
            throw new SwarmException(SwarmErrorCode.AlreadyExists, $"{path} already exists. Use another name, or delete it first.");
        }

        try
        {
            SafeFile.WriteNew(path, ClientFileFormat.Write(this));
            PrivateFiles.Move(path + SafeFile.NewSuffix, path, overwrite: false);
            PrivateFiles.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DeleteNew(path);
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"cannot write the client file {path}: {e.Message}", e);
        }
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Name}: {Credentials}";

    private static ClientFile Read(ReadOnlyMemory<byte> text, string source)
    {
        try
        {
            return text.Length <= ClientFileFormat.MaxBytes
                ? ClientFileFormat.Read(text)
                : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"it is larger than {ClientFileFormat.MaxBytes} bytes");
        }
        catch (SwarmException e)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"{source} is not a valid client file: {e.Message.TrimEnd('.')}. {CreateHint}",
                e
            );
        }
    }

    private static void DeleteNew(string path)
    {
        try
        {
            File.Delete(path + SafeFile.NewSuffix);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Do not mask the original error.
        }
    }
}

/// <summary>Validates manager addresses.</summary>
internal static class ManagerAddresses
{
    /// <summary>Validates a list of addresses.</summary>
    /// <returns>A copy of the list with duplicates removed.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the list is empty, or an address is not HOST:PORT.</exception>
    public static IReadOnlyList<string> Check(IEnumerable<string> addresses)
    {
        string[] all = [.. addresses.Distinct(StringComparer.Ordinal)];
        foreach (string address in all)
        {
            _ = RpcAddress.Parse(address);
        }

        return all.Length > 0
            ? all
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "no manager address was specified. Use HOST:PORT, for example 192.168.0.10:4242."
            );
    }
}
