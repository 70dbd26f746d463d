// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.ComponentModel;
using System.Text;
using System.Text.Json;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The credentials with which nodes pull an image. A service contains them in <see cref="ContainerSpec.Types.PullOptions"/>, in the format
/// of Docker. Immutable.
/// </summary>
public sealed record RegistryCredentials
{
    /// <summary>Gets the name of the user. Empty for an identity token.</summary>
    public string Username { get; init; } = "";

    /// <summary>Gets the password or the access token of the user.</summary>
    public string Password { get; init; } = "";

    /// <summary>Gets the identity token, which some registries use instead of a password. Default: empty.</summary>
    public string IdentityToken { get; init; } = "";

    /// <summary>Gets the token for the registry itself, which some clients create. Default: empty.</summary>
    public string RegistryToken { get; init; } = "";

    /// <summary>Gets the address of the registry, for example <c>registry.example.com</c>. Default: empty.</summary>
    public string ServerAddress { get; init; } = "";

    /// <summary>Decodes credentials from the spec of a service.</summary>
    /// <param name="text">JSON in base64, with the standard or the URL alphabet.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the text has another format. The message does not contain it.
    /// </exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static RegistryCredentials Decode(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        try
        {
            byte[] json = Base64Url.DecodeFromChars(text.Replace('+', '-').Replace('/', '_'));
            using JsonDocument document = JsonDocument.Parse(json);
            JsonElement root = document.RootElement;

            // Docker's configuration file has the name and the password in one field. Some clients send it unchanged.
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

    /// <summary>Encodes the credentials for the spec of a service.</summary>
    /// <returns>JSON in base64, with the URL alphabet.</returns>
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

        // Docker's engines expect the padding.
        string text = Base64Url.EncodeToString(json.ToArray());
        return text.PadRight((text.Length + 3) / 4 * 4, '=');
    }

    /// <summary>Returns the name of the user and the registry, without the password.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => $"{(Username.Length > 0 ? Username : "token")}@{ServerAddress}";

    private static string Read(JsonElement root, string name) =>
        root.TryGetProperty(name, out JsonElement value) ? value.GetString() ?? "" : "";
}
