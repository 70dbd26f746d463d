// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Client;

/// <summary>
/// Contains everything that a program needs to connect to a cluster from any machine: the addresses of the managers, the root certificate,
/// and the client's certificate and key. The key is a secret. Immutable.
/// </summary>
public sealed class ClientFile
{
    /// <summary>The usual extension of these files.</summary>
    public const string Extension = ".swarm";

    internal const string HowToGetOne = "Create a new file on a manager: swarmctl client create NAME";

    /// <summary>Creates the content of a file.</summary>
    /// <param name="name">The name of the client.</param>
    /// <param name="managers">The addresses of the managers, as HOST:PORT. At least one.</param>
    /// <param name="credentials">The certificates and the key of the client.</param>
    /// <exception cref="SwarmException">InvalidArgument: there is no address, or an address is not valid.</exception>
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

    /// <summary>Gets the addresses of the managers, as HOST:PORT.</summary>
    public IReadOnlyList<string> Managers { get; }

    /// <summary>Gets the certificates and the key of the client.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ClientCredentials Credentials { get; }

    /// <summary>Reads a file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <returns>The content of the file.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the file cannot be read. InvalidArgument: it is not a valid client file. The message says why.
    /// </exception>
    public static ClientFile Load(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        byte[] text;
        try
        {
            using FileStream file = File.OpenRead(path);
            byte[] buffer = new byte[ClientFileFormat.MaxBytes + 1];
            text = buffer[..file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"cannot read the client file {path}: {FileProblem.Explain(path, e).TrimEnd('.')}. {HowToGetOne}",
                e
            );
        }

        return Read(text, path);
    }

    /// <summary>Reads the text of a file, for example from a secret store.</summary>
    /// <param name="text">The complete text.</param>
    /// <returns>The content.</returns>
    /// <exception cref="SwarmException">InvalidArgument: this is not the text of a valid client file. The message says why.</exception>
    public static ClientFile Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Read(Encoding.UTF8.GetBytes(text), "the given text");
    }

    /// <summary>Writes the content to a new file. Only the current user can read the file (mode 0600).</summary>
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
                $"{source} is not a valid client file: {e.Message.TrimEnd('.')}. {HowToGetOne}",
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
            // The previous error is more useful than this one.
        }
    }
}

/// <summary>Checks the addresses of managers.</summary>
internal static class ManagerAddresses
{
    /// <summary>Checks a list of addresses.</summary>
    /// <returns>A copy of the list, without repeated addresses.</returns>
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
                "there is no address of a manager. Use HOST:PORT, for example 192.168.0.10:4242."
            );
    }
}
