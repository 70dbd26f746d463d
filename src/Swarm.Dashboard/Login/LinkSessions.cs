// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Authentication;

namespace Swarm.Dashboard.Login;

/// <summary>Stores the sessions of users who signed in with a link. Thread-safe.</summary>
/// <remarks>
/// A token is only a random key into this table. A self-contained token would need a revocation list, which a restart would forget.
/// </remarks>
internal sealed class LinkSessions : ISecureDataFormat<AuthenticationTicket>
{
    /// <summary>The maximum number of sessions. At the limit, each new session closes the oldest.</summary>
    public const int MaxSessions = 10_000;

    private const int TokenLength = 64;

    private readonly Lock _lock = new();
    private readonly OrderedDictionary<string, Session> _sessions = [];

    /// <summary>Opens a session.</summary>
    /// <returns>Its token.</returns>
    public string Protect(AuthenticationTicket data)
    {
        string token = RandomNumberGenerator.GetHexString(TokenLength, lowercase: true);
        Session? oldest = null;
        lock (_lock)
        {
            if (_sessions.Count == MaxSessions)
            {
                oldest = _sessions.GetAt(0).Value;
                _sessions.RemoveAt(0);
            }

            _sessions.Add(GetKey(token), new Session(data, new CancellationTokenSource()));
        }

        oldest?.Closed.Cancel();
        return token;
    }

    public string Protect(AuthenticationTicket data, string? purpose) => Protect(data);

    /// <summary>Finds an open session. The authentication handler checks its expiration.</summary>
    public AuthenticationTicket? Unprotect(string? protectedText) => Find(protectedText)?.Ticket.Clone();

    public AuthenticationTicket? Unprotect(string? protectedText, string? purpose) => Unprotect(protectedText);

    /// <summary>Gets a cancellation token that fires when a session is closed.</summary>
    public CancellationToken WhenClosed(string? token) => Find(token)?.Closed.Token ?? new CancellationToken(canceled: true);

    /// <summary>Revokes a session, if it is open.</summary>
    public Task CloseAsync(string? token)
    {
        Session? session;
        lock (_lock)
        {
            _sessions.Remove(GetKey(token), out session);
        }

        return session?.Closed.CancelAsync() ?? Task.CompletedTask;
    }

    // Hashing keeps the lookup time from revealing anything about a token.
    private static string GetKey(string? token) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token ?? "")));

    private Session? Find(string? token)
    {
        lock (_lock)
        {
            return _sessions.GetValueOrDefault(GetKey(token));
        }
    }

    private sealed record Session(AuthenticationTicket Ticket, CancellationTokenSource Closed);
}
