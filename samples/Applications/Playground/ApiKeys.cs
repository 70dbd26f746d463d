// SPDX-License-Identifier: Apache-2.0
using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.Options;

namespace Swarm.Samples.Playground;

/// <summary>Each user's API key. If none is configured, nobody gets in. Replace this with your own authentication, such as OAuth.</summary>
internal sealed class ApiKeys
{
    private const int MinLength = 32;
    private readonly Dictionary<string, string> _usersByHash = [];

    public ApiKeys(IConfiguration keysByUser)
    {
        foreach (IConfigurationSection user in keysByUser.GetChildren())
        {
            string key = user.Value ?? "";
            if (key.Length < MinLength || !_usersByHash.TryAdd(Hash(key), user.Key))
            {
                throw new InvalidOperationException($"Set {user.Path} to a unique, random key of at least {MinLength} characters.");
            }
        }
    }

    public string? FindUser(string key) => _usersByHash.GetValueOrDefault(Hash(key));

    // Comparing hashes keeps response times from revealing a key.
    private static string Hash(string key) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(key)));
}

/// <summary>Authenticates requests that have an API key as their bearer token.</summary>
internal sealed class ApiKeyHandler(
    ApiKeys keys,
    IOptionsMonitor<AuthenticationSchemeOptions> options,
    ILoggerFactory logs,
    UrlEncoder urls
) : AuthenticationHandler<AuthenticationSchemeOptions>(options, logs, urls)
{
    public const string Name = "ApiKey";
    private const string Prefix = "Bearer ";

    protected override Task<AuthenticateResult> HandleAuthenticateAsync()
    {
        string header = Request.Headers.Authorization.ToString();
        string? user = header.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase) ? keys.FindUser(header[Prefix.Length..]) : null;
        if (user is null)
        {
            return Task.FromResult(AuthenticateResult.Fail("The API key is missing or unknown."));
        }

        var principal = new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, user)], Name));
        return Task.FromResult(AuthenticateResult.Success(new AuthenticationTicket(principal, Name)));
    }

    protected override Task HandleChallengeAsync(AuthenticationProperties properties)
    {
        Response.Headers.WWWAuthenticate = "Bearer";
        return base.HandleChallengeAsync(properties);
    }
}
