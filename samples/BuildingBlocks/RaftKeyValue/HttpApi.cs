// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;
using Swarm.Raft.Hosting;

namespace RaftKeyValue;

/// <summary>The HTTP API. Every member serves every request, because <see cref="RaftGroup"/> forwards to the leader.</summary>
internal static class HttpApi
{
    public static void Map(WebApplication app)
    {
        app.Use(HandleErrorsAsync);
        app.MapGet("/kv/{key}", ReadAsync);
        app.MapPut("/kv/{key}", (string key, RaftGroup<Command, Reply> group, HttpContext http) =>
            WriteAsync(Operation.Put, key, group, http)
        );
        app.MapPatch("/kv/{key}", (string key, RaftGroup<Command, Reply> group, HttpContext http) =>
            WriteAsync(Operation.Increment, key, group, http)
        );
        app.MapDelete("/kv/{key}", (string key, RaftGroup<Command, Reply> group, HttpContext http) =>
            WriteAsync(Operation.Delete, key, group, http)
        );
        app.MapPut("/members/{id}", AddMemberAsync);
        app.MapDelete("/members/{id}", RemoveMemberAsync);
        app.MapPut("/leader/{id}", TransferAsync);
        app.MapGet("/status", GetStatus);
        app.MapHealthChecks("/health");
    }

    private static async Task<IResult> ReadAsync(string key, RaftGroup group, CancellationToken aborted)
    {
        string? value = await group.ReadAsync((KeyValueState state) => state.Find(key), aborted);
        return value is null ? Line(404, $"key '{key}' not found") : Results.Text(value);
    }

    private static async Task<IResult> WriteAsync(Operation operation, string key, RaftGroup<Command, Reply> group, HttpContext http)
    {
        var command = new Command(operation, key, await ReadBodyAsync(http));

        // With a command ID, a retry on any member returns the original reply instead of applying the command again.
        string? commandId = http.Request.Headers["Idempotency-Key"];
        Reply reply = commandId is null
            ? await group.ProposeAsync(command, http.RequestAborted)
            : await group.ProposeAsync(command, commandId, http.RequestAborted);
        return Line(reply.Status, reply.Text);
    }

    private static async Task<string> AddMemberAsync(ulong id, RaftGroup group, HttpContext http)
    {
        await group.AddMemberAsync(id, (await ReadBodyAsync(http)).Trim(), http.RequestAborted);
        return "added\n";
    }

    private static async Task<string> RemoveMemberAsync(ulong id, RaftGroup group, CancellationToken aborted)
    {
        await group.RemoveMemberAsync(id, aborted);
        return "removed\n";
    }

    private static async Task<string> TransferAsync(ulong id, RaftGroup group, CancellationToken aborted)
    {
        await group.TransferLeadershipAsync(id, aborted);
        return "transferred\n";
    }

    private static string GetStatus(RaftGroup group) =>
        $"id {group.Id}\nleader {group.Leader}\nterm {group.Term}\n"
        + $"members {string.Join(' ', group.Members.Select(member => $"{member.Key}={member.Value}"))}\n";

    private static async Task HandleErrorsAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http);
        }
        catch (Exception e) when (e is RaftException or BadHttpRequestException or ArgumentException or FormatException)
        {
            int status = e switch
            {
                RaftException { Code: RaftErrorCode.InvalidChange } => 409,
                RaftException => 503,
                BadHttpRequestException bad => bad.StatusCode,
                _ => 400,
            };
            await Line(status, e.Message).ExecuteAsync(http);
        }
    }

    private static async Task<string> ReadBodyAsync(HttpContext http)
    {
        using var reader = new StreamReader(http.Request.Body);
        return await reader.ReadToEndAsync(http.RequestAborted);
    }

    private static IResult Line(int status, string text) => Results.Text(text + "\n", statusCode: status);
}
