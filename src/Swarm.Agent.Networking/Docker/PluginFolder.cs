// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>The folders in which engines find their plugins.</summary>
internal static class PluginFolder
{
    private const string Description = ".json";
    private const string DirectoryField = "Directory";

    /// <summary>
    /// Describes a plugin for the time in which its node does not run, for example because the engine starts first. An engine waits 15 s for
    /// a plugin that it does not find, and repeats this for each network and container. It reads this file only if there is no socket. The
    /// address in the file is invalid, so the engine continues immediately, and shows the address as the reason.
    /// </summary>
    /// <param name="folder">The folder for descriptions. It is created if it does not exist.</param>
    /// <param name="name">The name of the plugin.</param>
    /// <param name="directory">The directory of the node. When it no longer exists, other nodes remove the file.</param>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot write the file.</exception>
    public static void DescribeAbsence(string folder, string name, string directory)
    {
        var text = new JsonObject
        {
            ["Name"] = name,
            ["Addr"] = $": the node with the driver {name} does not run. Start swarmd",
            [DirectoryField] = Path.GetFullPath(directory),
        };
        Directory.CreateDirectory(folder);
        File.WriteAllText(Path.Combine(folder, name + ".new"), text.ToJsonString() + "\n");
        File.Move(Path.Combine(folder, name + ".new"), Path.Combine(folder, name + Description), overwrite: true);
    }

    /// <summary>Removes the description of a plugin. The engine has no networks that need the plugin.</summary>
    /// <exception cref="IOException">The file cannot be deleted.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot delete the file.</exception>
    public static void RemoveDescription(string folder, string name)
    {
        if (Directory.Exists(folder))
        {
            File.Delete(Path.Combine(folder, name + Description));
        }
    }

    /// <summary>Removes the descriptions of nodes whose directories no longer exist.</summary>
    /// <param name="folder">The folder for descriptions. Does nothing if it does not exist.</param>
    public static void RemoveUnusedDescriptions(string folder)
    {
        try
        {
            foreach (string file in Directory.GetFiles(folder, $"{ContainerNetwork.DriverPrefix}*{Description}"))
            {
                if (ReadDirectory(file) is { } directory && !Directory.Exists(directory))
                {
                    File.Delete(file);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The files do no harm. If the folder does not work, the node reports it when it writes its own description.
        }
    }

    /// <summary>
    /// Removes the sockets of nodes that were killed and did not start again. When an engine searches for a volume, it calls each plugin in
    /// the folder. It waits about 15 s for a plugin that does not respond.
    /// </summary>
    /// <param name="folder">The folder. Does nothing if it does not exist.</param>
    /// <param name="createdBefore">Newer sockets are not removed, because their nodes can be about to start.</param>
    public static void RemoveUnused(string folder, DateTimeOffset createdBefore)
    {
        try
        {
            foreach (string socket in Directory.GetFiles(folder, ContainerNetwork.DriverPrefix + "*.sock"))
            {
                if (File.GetLastWriteTimeUtc(socket) < createdBefore.UtcDateTime && !HasListener(socket))
                {
                    File.Delete(socket);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // If the folder does not work, the start of the plugin reports the reason.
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

    /// <summary>Gets whether a program accepts connections on a socket.</summary>
    public static bool HasListener(string socket)
    {
        if (!File.Exists(socket))
        {
            return false;
        }

        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            client.Connect(new UnixDomainSocketEndPoint(socket));
            return true;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode != SocketError.ConnectionRefused;
        }
    }
}
