// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>
/// The node's gossip name, persisted to a file so that Docker Engines keep the node's endpoints across restarts. Not thread-safe.
/// </summary>
/// <param name="directory">The directory for the file, which is created if necessary.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class GossipName(string directory, ILogger logger)
{
    private const int Bytes = 6;
    private readonly string _path = Path.Combine(directory, "docker-gossip-name");
    private string? _name;

    /// <summary>Gets the name: 12 hexadecimal digits.</summary>
    public string Get() => _name ??= Load() ?? Create();

    /// <summary>Generates a new name after a conflict with another member.</summary>
    public void Replace() => _name = Create();

    /// <summary>Deletes the name, which cannot be reused after the node leaves.</summary>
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
