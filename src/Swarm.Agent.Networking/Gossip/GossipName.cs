// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>
/// The name of the node for Docker Engines. It is kept in a file: as long as the name stays the same, the engines keep the endpoints of this node
/// while its program restarts. Not thread-safe.
/// </summary>
/// <param name="directory">The directory for the file. It is created if it does not exist.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class GossipName(string directory, ILogger logger)
{
    private const int Bytes = 6;
    private readonly string _path = Path.Combine(directory, "docker-gossip-name");
    private string? _name;

    /// <summary>Gets the name: 12 hexadecimal digits.</summary>
    public string Get() => _name ??= Load() ?? Create();

    /// <summary>Replaces the name, because another member has it.</summary>
    public void Replace() => _name = Create();

    /// <summary>Deletes the name after the node has left: it cannot be used again.</summary>
    public void Delete()
    {
        _name = null;
        try
        {
            File.Delete(_path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            GossipLog.NameNotStored(logger, e.Message);
        }
    }

    private string? Load()
    {
        try
        {
            string name = File.ReadAllText(_path).Trim();
            return name.Length == 2 * Bytes && name.All(char.IsAsciiHexDigitLower) ? name : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private string Create()
    {
        string name = RandomNumberGenerator.GetHexString(2 * Bytes, lowercase: true);
        try
        {
            Directory.CreateDirectory(directory);
            File.WriteAllText(_path, name);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            GossipLog.NameNotStored(logger, e.Message);
        }

        return name;
    }
}
