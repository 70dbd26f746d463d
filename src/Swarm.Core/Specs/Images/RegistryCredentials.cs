// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.ComponentModel;
using System.Text;
using System.Text.Json;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The credentials that nodes use to pull an image, stored in Docker's format in <see cref="ContainerSpec.Types.PullOptions"/>. Immutable.
/// </summary>
public sealed record RegistryCredentials
{
    /// <summary>Gets the user name, which is empty when an identity token is used.</summary>
    public string Username { get; init; } = "";

    /// <summary>Gets the user's password or access token.</summary>
    public string Password { get; init; } = "";

    /// <summary>Gets the optional identity token, which some registries use instead of a password.</summary>
    public string IdentityToken { get; init; } = "";

    /// <summary>Gets the optional registry access token that some clients supply.</summary>
    public string RegistryToken { get; init; } = "";

    /// <summary>Gets the optional registry address, for example <c>registry.example.com</c>.</summary>
    public string ServerAddress { get; init; } = "";

    /// <summary>Decodes credentials from a service spec.</summary>
    /// <param name="text">JSON encoded as standard or URL-safe base64.</param>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed. The message does not include the value.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static RegistryCredentials Decode(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        try
        {
            byte[] json = Base64Url.DecodeFromChars(text.Replace('+', '-').Replace('/', '_'));
            using JsonDocument document = JsonDocument.Parse(json);
            JsonElement root = document.RootElement;

            // Docker's config file combines the user name and password in "auth", which some clients send as is.
            string auth = Read(root, "username").Length > 0 ? "" : Read(root, "auth").Replace('+', '-').Replace('/', '_');
            string[] login = [.. Encoding.UTF8.GetString(Base64Url.DecodeFromChars(auth)).Split(':', 2), ""];
            return new RegistryCredentials
            {
                Username = Read(root, "username") is { Length: > 0 } user ? user : login[0],
                Password = Read(root, "password") is { Length: > 0 } password ? password : login[1],
                IdentityToken = Read(root, "identitytoken"),
                RegistryToken = Read(root, "registrytoken"),
                ServerAddress = Read(root, "serveraddress"),
            };
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
        {
            throw TextRules.RegistryCredentials.Rejection();
        }
    }

    /// <summary>Encodes the credentials for use in a service spec.</summary>
    /// <returns>JSON encoded as URL-safe base64.</returns>
    public string Encode()
    {
        using var json = new MemoryStream();
        using (var writer = new Utf8JsonWriter(json))
        {
            writer.WriteStartObject();
            (string Name, string Value)[] fields =
            [
                ("username", Username),
                ("password", Password),
                ("identitytoken", IdentityToken),
                ("registrytoken", RegistryToken),
                ("serveraddress", ServerAddress),
            ];
            foreach ((string name, string value) in fields)
            {
                if (value.Length > 0)
                {
                    writer.WriteString(name, value);
                }
            }

            writer.WriteEndObject();
        }

        // Docker Engine requires padding.
        string text = Base64Url.EncodeToString(json.ToArray());
        return text.PadRight((text.Length + 3) / 4 * 4, '=');
    }

    /// <summary>Returns the user name and registry, omitting the password.</summary>
    /// <returns>A string of the form <c>user@registry</c>.</returns>
    public override string ToString() => $"{(Username.Length > 0 ? Username : "token")}@{ServerAddress}";

    private static string Read(JsonElement root, string name) =>
        root.TryGetProperty(name, out JsonElement value) ? value.GetString() ?? "" : "";
}
