// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Unix;

namespace Swarm.Client;

/// <summary>
/// Reads the current user's <c>docker login</c> credentials from <c>DOCKER_AUTH_CONFIG</c>, a credential helper or <c>config.json</c>.
/// Thread-safe.
/// </summary>
public static class DockerCredentials
{
    private const string HubKey = "https://index.docker.io/v1/";

    private const string VariableName = "DOCKER_AUTH_CONFIG";

    private const int MaxHelperOutput = 256 << 10;

    // What credential helpers print if they have no login for a registry.
    private const string NoLogin = "credentials not found in native keychain";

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
    /// <exception cref="SwarmException">The file is invalid, or the credential helper failed.</exception>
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
        string registry = ImageReference.Parse(image).Registry;
        string key = registry == ImageReference.DefaultRegistry ? HubKey : registry;
        string source = VariableName;
        try
        {
            // As in Docker, CI systems pass logins in a variable, which takes precedence.
            using JsonDocument passed = Parse(Environment.GetEnvironmentVariable(VariableName));
            if (ReadLogin(passed.RootElement, registry, key) is { } login)
            {
                return login;
            }

            source = file;
            using JsonDocument document = Parse(File.Exists(file) ? UserFiles.ReadText(file) : null);
            JsonElement root = document.RootElement;
            string helper =
                root.TryGetProperty("credHelpers", out JsonElement helpers) && helpers.TryGetProperty(key, out JsonElement own)
                    ? own.GetString() ?? ""
                    : Text(root, "credsStore");
            return helper.Length > 0 && await RunHelperAsync(helper, key, cancellationToken) is { } found
                ? found
                : ReadLogin(root, registry, key);
        }
        catch (Exception e)
            when (e is JsonException or FormatException or InvalidOperationException or IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot read {source}: {e.Message}", e);
        }
    }

    private static JsonDocument Parse(string? text) => JsonDocument.Parse(string.IsNullOrWhiteSpace(text) ? "{}" : text);

    private static RegistryCredentials? ReadLogin(JsonElement root, string registry, string key)
    {
        if (!root.TryGetProperty("auths", out JsonElement entries) || entries.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        IEnumerable<JsonProperty> matches = entries.EnumerateObject().Where(e => e.Name == key || HostOf(e.Name) == registry);
        foreach (JsonProperty entry in matches.OrderBy(e => e.Name != key))
        {
            string[] pair = Encoding.UTF8.GetString(Convert.FromBase64String(Text(entry.Value, "auth"))).Split(':', 2);
            var credentials = new RegistryCredentials
            {
                Username = pair.Length == 2 ? pair[0] : Text(entry.Value, "username"),
                Password = pair.Length == 2 ? pair[1].TrimEnd('\0') : Text(entry.Value, "password"),
                IdentityToken = Text(entry.Value, "identitytoken"),
                ServerAddress = key,
            };
            if (credentials.Username.Length + credentials.IdentityToken.Length > 0)
            {
                return credentials;
            }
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

        // A helper can wait forever, for example for a locked keychain.
        await using CancellationTokenRegistration kill = cancellationToken.Register(() => process.Kill(entireProcessTree: true));
        Task<string> errors = ReadAsync(process.StandardError);
        try
        {
            await using StreamWriter input = process.StandardInput;
            await input.WriteLineAsync(key.AsMemory(), CancellationToken.None);
        }
        catch (IOException)
        {
            // It exited without reading, and its exit code tells why.
        }

        string output = await ReadAsync(process.StandardOutput);
        string said = $"{output} {await errors}";
        await process.WaitForExitAsync(CancellationToken.None);
        cancellationToken.ThrowIfCancellationRequested();
        if (process.ExitCode != 0)
        {
            said = UntrustedText.Truncate(UntrustedText.Sanitize(said).Trim(), 200);
            return said.Contains(NoLogin, StringComparison.Ordinal)
                ? null
                : throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the Docker credential helper {program} failed with exit code {process.ExitCode}: {said}"
                );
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

        async Task<string> ReadAsync(StreamReader reader)
        {
            char[] text = new char[MaxHelperOutput + 1];
            int length = await reader.ReadBlockAsync(text, CancellationToken.None);
            if (length <= MaxHelperOutput)
            {
                return new string(text, 0, length);
            }

            process.Kill(entireProcessTree: true);
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the Docker credential helper {program} printed more than the limit of {MaxHelperOutput >> 10} KiB"
            );
        }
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
