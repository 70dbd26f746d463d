// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Manages files in Docker's plugin discovery directories.</summary>
internal static class PluginFolder
{
    private const string SpecExtension = ".json";
    private const string DirectoryField = "Directory";

    /// <summary>
    /// Writes a fallback plugin spec file for when the node is not running, such as when Docker starts first. Without it, Docker waits 15 s
    /// for the missing plugin per network and container. Docker reads the file only if there is no socket, fails fast on its deliberately
    /// invalid address, and shows that address in the error.
    /// </summary>
    /// <param name="folder">The plugin spec directory, which is created if necessary.</param>
    /// <param name="name">The name of the plugin.</param>
    /// <param name="directory">The node's state directory. Other nodes remove the spec file once this directory is gone.</param>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot write the file.</exception>
    public static void WriteFallbackSpec(string folder, string name, string directory)
    {
        var text = new JsonObject
        {
            ["Name"] = name,
            ["Addr"] = $": the node with the driver {name} is not running. Start swarmd",
            [DirectoryField] = Path.GetFullPath(directory),
        };
        Directory.CreateDirectory(folder);
        File.WriteAllText(Path.Combine(folder, name + ".new"), text.ToJsonString() + "\n");
        File.Move(Path.Combine(folder, name + ".new"), Path.Combine(folder, name + SpecExtension), overwrite: true);
    }

    /// <summary>Removes a plugin's spec file once no Docker network needs the plugin.</summary>
    /// <exception cref="IOException">The file cannot be deleted.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot delete the file.</exception>
    public static void RemoveFallbackSpec(string folder, string name)
    {
        if (Directory.Exists(folder))
        {
            File.Delete(Path.Combine(folder, name + SpecExtension));
        }
    }

    /// <summary>Removes the spec files of nodes whose state directories no longer exist.</summary>
    /// <param name="folder">The plugin spec directory, which need not exist.</param>
    public static void RemoveUnusedFallbackSpecs(string folder)
    {
        try
        {
            foreach (string file in Directory.GetFiles(folder, $"{ContainerNetwork.DriverPrefix}*{SpecExtension}"))
            {
                if (ReadDirectory(file) is { } directory && !Directory.Exists(directory))
                {
                    File.Delete(file);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Stale files are harmless. Directory problems are reported when the node writes its spec file.
        }
    }

    /// <summary>
    /// Removes stale sockets and links left by killed nodes and by standbys. Docker calls every plugin in the directory when it looks up a
    /// volume, and waits about 15 s for each unresponsive one.
    /// </summary>
    /// <param name="folder">The plugin socket directory, which need not exist.</param>
    /// <param name="createdBefore">The cutoff time. Newer sockets are kept because their nodes may still be starting.</param>
    public static void RemoveUnused(string folder, DateTimeOffset createdBefore)
    {
        try
        {
            foreach (string socket in Directory.GetFiles(folder, ContainerNetwork.DriverPrefix + "*.sock*"))
            {
                if (File.GetLastWriteTimeUtc(socket) < createdBefore.UtcDateTime && !HasListener(socket))
                {
                    File.Delete(socket);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Directory problems are reported when the plugin starts.
        }
    }

    private static string? ReadDirectory(string file)
    {
        try
        {
            return (string?)JsonNode.Parse(File.ReadAllText(file))?[DirectoryField];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Another program wrote this file.
            return null;
        }
    }

    /// <summary>Determines whether a process is listening on a socket.</summary>
    public static bool HasListener(string socket) =>
        File.Exists(socket) && Probe(socket) is not (SocketError.ConnectionRefused or SocketError.AddressNotAvailable);

    /// <summary>Connects to a socket without blocking. A missing file gives <see cref="SocketError.AddressNotAvailable"/>.</summary>
    public static SocketError Probe(string socket)
    {
        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            client.Connect(new UnixDomainSocketEndPoint(socket));
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
        catch (ArgumentOutOfRangeException)
        {
            // The path is too long for a socket.
            return SocketError.AddressNotAvailable;
        }
    }
}
