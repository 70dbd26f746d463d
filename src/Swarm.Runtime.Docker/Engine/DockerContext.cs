// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Swarm.Unix;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>A Docker CLI context, which is how Docker Desktop, Colima and rootless engines publish their address.</summary>
/// <param name="Name">The name of the context.</param>
/// <param name="Host">The address of its engine.</param>
/// <param name="Certificates">The directory containing its TLS files, or null if it has none.</param>
internal sealed record DockerContext(string Name, string Host, string? Certificates)
{
    /// <summary>Reads the context that DOCKER_CONTEXT or <c>config.json</c> selects.</summary>
    /// <param name="variable">Reads an environment variable.</param>
    /// <returns>The context, or null if the default context is selected.</returns>
    /// <exception cref="ArgumentException">The context does not exist, or a file is corrupt.</exception>
    public static DockerContext? FindCurrent(Func<string, string?> variable)
    {
        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        string directory = variable("DOCKER_CONFIG") is { Length: > 0 } given ? given : Path.Combine(home, ".docker");
        string? name = variable("DOCKER_CONTEXT") is { Length: > 0 } selected
            ? selected
            : ReadText(Path.Combine(directory, "config.json"), "currentContext");
        if (name is null or "" or "default")
        {
            return null;
        }

        string id = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
        string host = ReadText(Path.Combine(directory, "contexts", "meta", id, "meta.json"), "Endpoints", "docker", "Host")
            ?? throw new ArgumentException(
                $"The Docker context '{name}' does not exist in {directory}. Select another one with 'docker context use', or set DOCKER_HOST."
            );
        string certificates = Path.GetFullPath(Path.Combine(directory, "contexts", "tls", id, "docker"));
        return new DockerContext(name, host, Directory.Exists(certificates) ? certificates : null);
    }

    private static string? ReadText(string file, params string[] path)
    {
        try
        {
            string text = File.Exists(file) ? UserFiles.ReadText(file) : "";
            if (string.IsNullOrWhiteSpace(text))
            {
                return null;
            }

            using var document = JsonDocument.Parse(text);
            JsonElement value = document.RootElement;
            foreach (string name in path)
            {
                if (!value.TryGetProperty(name, out value))
                {
                    return null;
                }
            }

            return value.GetString();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or InvalidOperationException)
        {
            throw new ArgumentException(
                $"The Docker configuration file {file} cannot be read: {e.Message.TrimEnd('.')}. Repair it, or set DOCKER_HOST.",
                e
            );
        }
    }
}
