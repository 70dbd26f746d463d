// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Reads the current user's <c>docker login</c> credentials from <c>config.json</c> or a credential helper. Thread-safe.</summary>
[Experimental("SWARM001")]
public static class DockerCredentials
{
    private const string HubKey = "https://index.docker.io/v1/";

    // The user name that credential helpers return for identity tokens.
    private const string TokenUser = "<token>";

    /// <summary>Finds the credentials for an image's registry.</summary>
    /// <param name="image">The image, for example <c>registry.example.com/web:1</c>.</param>
    /// <param name="directory">
    /// The directory containing <c>config.json</c>. Defaults to the DOCKER_CONFIG environment variable, or <c>.docker</c> in the home
    /// directory.
    /// </param>
    /// <param name="cancellationToken">Cancels the lookup.</param>
    /// <returns>The credentials, or null if there are none.</returns>
    /// <exception cref="SwarmException">The file is invalid, or the credential helper could not be run.</exception>
    public static async Task<RegistryCredentials?> FindAsync(
        string image,
        string? directory = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(image);
        directory ??= Environment.GetEnvironmentVariable("DOCKER_CONFIG") is { Length: > 0 } variable
            ? variable
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".docker");
        string file = Path.Combine(directory, "config.json");
        if (!File.Exists(file))
        {
            return null;
        }

        string registry = ImageReference.Parse(image).Registry;
        try
        {
            using JsonDocument document = JsonDocument.Parse(await File.ReadAllTextAsync(file, cancellationToken));
            JsonElement root = document.RootElement;
            string key = registry == ImageReference.DefaultRegistry ? HubKey : registry;
            string helper =
                root.TryGetProperty("credHelpers", out JsonElement helpers) && helpers.TryGetProperty(key, out JsonElement own)
                    ? own.GetString() ?? ""
                    : Text(root, "credsStore");
            return helper.Length > 0 && await RunHelperAsync(helper, key, cancellationToken) is { } found
                ? found
                : ReadFile(root, registry, key);
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot read {file}: {e.Message}", e);
        }
    }

    private static RegistryCredentials? ReadFile(JsonElement root, string registry, string key)
    {
        if (!root.TryGetProperty("auths", out JsonElement entries))
        {
            return null;
        }

        foreach (JsonProperty entry in entries.EnumerateObject())
        {
            if (entry.Name != key && HostOf(entry.Name) != registry)
            {
                continue;
            }

            string plain = Encoding.UTF8.GetString(Convert.FromBase64String(Text(entry.Value, "auth")));
            int colon = plain.IndexOf(':', StringComparison.Ordinal);
            var credentials = new RegistryCredentials
            {
                Username = colon < 0 ? "" : plain[..colon],
                Password = plain[(colon + 1)..].TrimEnd('\0'),
                IdentityToken = Text(entry.Value, "identitytoken"),
                ServerAddress = key,
            };
            return credentials.Username.Length + credentials.IdentityToken.Length > 0 ? credentials : null;
        }

        return null;
    }

    private static async Task<RegistryCredentials?> RunHelperAsync(string helper, string key, CancellationToken cancellationToken)
    {
        string program = "docker-credential-" + helper;
        using var process = new Process
        {
            StartInfo = new ProcessStartInfo(program, ["get"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                UseShellExecute = false,
            },
        };
        try
        {
            process.Start();
        }
        catch (Win32Exception e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the Docker credential helper {program} failed to start: {e.Message}. Install it, or run 'docker login' again.",
                e
            );
        }

        process.ErrorDataReceived += static (_, _) => { };
        process.BeginErrorReadLine();
        await process.StandardInput.WriteLineAsync(key.AsMemory(), cancellationToken);
        process.StandardInput.Close();
        string output = await process.StandardOutput.ReadToEndAsync(cancellationToken);
        await process.WaitForExitAsync(cancellationToken);
        if (process.ExitCode != 0)
        {
            return null; // The helper has no credentials for this registry.
        }

        using JsonDocument document = JsonDocument.Parse(output);
        string user = Text(document.RootElement, "Username");
        string secret = Text(document.RootElement, "Secret");
        return user == TokenUser
            ? new RegistryCredentials { IdentityToken = secret, ServerAddress = key }
            : new RegistryCredentials
            {
                Username = user,
                Password = secret,
                ServerAddress = key,
            };
    }

    // Older Docker versions included the scheme and path in the registry address.
    private static string HostOf(string key)
    {
        int scheme = key.IndexOf("://", StringComparison.Ordinal);
        string rest = scheme < 0 ? key : key[(scheme + 3)..];
        int slash = rest.IndexOf('/', StringComparison.Ordinal);
        return slash < 0 ? rest : rest[..slash];
    }

    private static string Text(JsonElement element, string name) =>
        element.TryGetProperty(name, out JsonElement value) ? value.GetString() ?? "" : "";
}
