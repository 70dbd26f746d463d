// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Client.Images;

/// <summary>Authenticates to a Docker registry using a bearer token or basic authentication.</summary>
internal static partial class RegistryLogin
{
    /// <summary>Builds the Authorization header that answers a registry's challenge.</summary>
    /// <param name="client">The client used to request a token.</param>
    /// <param name="rejection">The registry's 401 response, which contains the challenge.</param>
    /// <param name="credentials">The credentials, or null to request an anonymous token.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The header, or null if required credentials are missing or rejected.</returns>
    /// <exception cref="HttpRequestException">The token server did not respond.</exception>
    /// <exception cref="JsonException">The response is not valid JSON.</exception>
    public static async Task<AuthenticationHeaderValue?> GetAsync(
        HttpClient client,
        HttpResponseMessage rejection,
        RegistryCredentials? credentials,
        CancellationToken cancellationToken
    )
    {
        AuthenticationHeaderValue? password = credentials is { Username.Length: > 0 }
            ? new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{credentials.Username}:{credentials.Password}")))
            : null;
        AuthenticationHeaderValue? challenge = rejection.Headers.WwwAuthenticate.FirstOrDefault(static c =>
            string.Equals(c.Scheme, "Bearer", StringComparison.OrdinalIgnoreCase)
        );
        Dictionary<string, string> fields = Field()
            .Matches(challenge?.Parameter ?? "")
            .DistinctBy(static m => m.Groups["name"].Value, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(static m => m.Groups["name"].Value, static m => m.Groups["value"].Value, StringComparer.OrdinalIgnoreCase);
        if (!fields.TryGetValue("realm", out string? realm) || !Uri.TryCreate(realm, UriKind.Absolute, out Uri? server))
        {
            return password;
        }

        using HttpRequestMessage request = CreateRequest(
            server,
            fields.GetValueOrDefault("service", ""),
            fields.GetValueOrDefault("scope", ""),
            credentials?.IdentityToken ?? ""
        );
        request.Headers.Authorization = password;
        using HttpResponseMessage response = await client.SendAsync(request, cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            return null;
        }

        using JsonDocument json = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancellationToken));
        string? token =
            json.RootElement.TryGetProperty("token", out JsonElement value) || json.RootElement.TryGetProperty("access_token", out value)
                ? value.GetString()
                : null;
        return token is null ? null : new AuthenticationHeaderValue("Bearer", token);
    }

    private static HttpRequestMessage CreateRequest(Uri server, string service, string scope, string identityToken)
    {
        if (identityToken.Length > 0)
        {
            return new HttpRequestMessage(HttpMethod.Post, server)
            {
                Content = new FormUrlEncodedContent(
                    new Dictionary<string, string>(StringComparer.Ordinal)
                    {
                        ["grant_type"] = "refresh_token",
                        ["client_id"] = "swarm",
                        ["refresh_token"] = identityToken,
                        ["service"] = service,
                        ["scope"] = scope,
                    }
                ),
            };
        }

        string separator = server.Query.Length > 0 ? "&" : "?";
        return new HttpRequestMessage(
            HttpMethod.Get,
            new Uri($"{server}{separator}service={Uri.EscapeDataString(service)}&scope={Uri.EscapeDataString(scope)}")
        );
    }

    [GeneratedRegex("(?<name>[A-Za-z_]+)=\"(?<value>[^\"]*)\"")]
    private static partial Regex Field();
}
