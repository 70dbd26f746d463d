// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Raft;

namespace RaftKeyValue;

/// <summary>
/// The HTTP API of a member. Every member responds to reads. Only the leader executes writes, and the other members redirect them to it.
/// Each error message is one line.
/// </summary>
internal sealed class HttpApi
{
    private readonly Member _member;
    private readonly RaftNode _node;

    private HttpApi(Member member)
    {
        _member = member;
        _node = member.Node;
    }

    public static WebApplication Build(Member member, MemberOptions options)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        if (IPAddress.IsLoopback(options.Http.Address))
        {
            // Otherwise, the page of a domain that leads to this machine could write keys through the browser of its visitor.
            builder.Configuration["AllowedHosts"] = $"localhost;127.0.0.1;[::1];{options.Http.Address}";
        }

        builder.WebHost.ConfigureKestrel(server =>
        {
            server.Listen(options.Http);
            server.Limits.MaxConcurrentConnections = 1024;
            server.Limits.MaxRequestBodySize = Command.MaxValue;
        });
        WebApplication app = builder.Build();
        var api = new HttpApi(member);
        app.Use(api.RejectInOneLineAsync);
        app.MapGet("/kv/{**key}", api.GetAsync);
        app.MapPut("/kv/{**key}", api.PutAsync);
        app.MapDelete("/kv/{**key}", api.DeleteAsync);
        app.MapGet("/status", api.StatusAsync);
        app.MapPut("/members/{id}", api.AddMemberAsync);
        app.MapDelete("/members/{id}", api.RemoveMemberAsync);
        return app;
    }

    private async Task<IResult> GetAsync(string? key, CancellationToken stop)
    {
        // After this call, the state includes all writes that were acknowledged before the read started.
        await _node.ReadBarrierAsync(stop);
        return _member.State.Pairs.TryGetValue(Checked(key), out byte[]? value)
            ? Results.Bytes(value, "application/octet-stream")
            : Line(404, $"there is no key '{key}'");
    }

    private async Task<IResult> PutAsync(string? key, HttpRequest request, CancellationToken stop)
    {
        using var value = new MemoryStream();
        await request.Body.CopyToAsync(value, stop);
        bool was = (bool)(await _node.ProposeAsync(new Command(Checked(key), value.ToArray()).Encode(), stop))!;
        return Line(was ? 200 : 201, was ? "replaced" : "created");
    }

    private async Task<IResult> DeleteAsync(string? key, CancellationToken stop)
    {
        bool was = (bool)(await _node.ProposeAsync(new Command(Checked(key), null).Encode(), stop))!;
        return was ? Line(200, "deleted") : Line(404, $"there is no key '{key}'");
    }

    private async Task<IResult> StatusAsync()
    {
        RaftStatus status = await _node.GetStatusAsync();
        return Results.Text(
            $"id {_node.Id}\nleader {_node.Leader}\nterm {_node.Term}\napplied {_node.AppliedIndex}\nlog {status.FirstIndex}-{status.LastIndex}\n"
                + $"keys {_member.State.Pairs.Count}\nmembers {string.Join(' ', _member.State.Addresses.Members.Select(m => $"{m.Key}={m.Value}"))}\n"
        );
    }

    private async Task<IResult> AddMemberAsync(string id, HttpRequest request, CancellationToken stop)
    {
        ulong member = MemberOptions.ParseId("the id of a member", id);
        using var body = new StreamReader(request.Body);
        IPEndPoint address = MemberOptions.ParseAddress("the body of the request", (await body.ReadToEndAsync(stop)).Trim());
        ThrowUnlessLeading();
        if (_member.State.Addresses.IsRemoved(member))
        {
            return Line(409, $"member {member} was removed, and its id must not be used again. Use another id and an empty directory");
        }

        if (_member.State.Addresses.Members.ContainsKey(member) || _member.State.Addresses.Members.Values.Contains(address.ToString()))
        {
            return Line(409, $"the group already has a member with the id {member} or with this address");
        }

        await _node.ChangeMembersAsync(RaftAddresses.CreateChange(ConfChangeType.AddNode, member, address.ToString()), stop);
        return Line(201, "added");
    }

    private async Task<IResult> RemoveMemberAsync(string id, CancellationToken stop)
    {
        ulong member = MemberOptions.ParseId("the id of a member", id);
        ThrowUnlessLeading();
        if (!_member.State.Addresses.Members.ContainsKey(member))
        {
            return Line(404, $"there is no member {member}");
        }

        if (member == _node.Id)
        {
            // First transfer the leadership. Otherwise the group has no leader until the next election.
            RaftStatus status = await _node.GetStatusAsync(CancellationToken.None);
            ulong next = status
                .Members.Where(m => m.Id != member && !m.IsLearner && m.RecentActive)
                .OrderBy(m => m.Match)
                .LastOrDefault()
                .Id;
            if (next == 0)
            {
                return Line(409, $"member {member} is the leader, and no other member can replace it now. Try again later");
            }

            _node.TransferLeadership(next);
            return Line(503, $"member {member} is the leader. It transfers the leadership to member {next} now. Try again");
        }

        await _node.ChangeMembersAsync(new ConfChange(ConfChangeType.RemoveNode, member), stop);
        return Line(200, "removed");
    }

    private async Task RejectInOneLineAsync(HttpContext context, RequestDelegate next)
    {
        IResult rejection;
        try
        {
            await next(context);
            return;
        }
        catch (RaftException e)
        {
            rejection = e.Code switch
            {
                RaftErrorCode.NotLeader when e.Leader != 0 && e.Leader != _node.Id => await RedirectAsync(context, e.Leader),
                RaftErrorCode.ChangeNotAllowed => Line(409, e.Message),
                _ => Line(503, e.Message),
            };
        }
        catch (FormatException e)
        {
            rejection = Line(400, e.Message);
        }
        catch (BadHttpRequestException e)
        {
            rejection = Line(
                e.StatusCode,
                e.StatusCode == 413 ? $"the value is too large: the maximum is {Command.MaxValue} bytes" : e.Message
            );
        }
        catch (OperationCanceledException)
        {
            // The client has closed the connection.
            return;
        }

        await rejection.ExecuteAsync(context);
    }

    private async Task<IResult> RedirectAsync(HttpContext context, ulong leader)
    {
        try
        {
            string address = await _member.GetHttpAddressAsync(leader, context.RequestAborted);
            return Results.Redirect($"http://{address}{context.Request.Path.ToUriComponent()}", permanent: false, preserveMethod: true);
        }
        catch (Exception e) when (e is IOException or RaftException or OperationCanceledException)
        {
            return Line(503, $"member {leader} is the leader, but it cannot be reached: {e.Message}");
        }
    }

    private void ThrowUnlessLeading()
    {
        if (_node.LeadingTerm == 0)
        {
            throw new RaftException(RaftErrorCode.NotLeader, _node.Leader);
        }
    }

    private static string Checked(string? key) =>
        key is { Length: > 0 and <= Command.MaxKey } ? key : throw new FormatException($"a key must have 1 to {Command.MaxKey} characters");

    private static IResult Line(int status, string text) => Results.Text(text + "\n", statusCode: status);
}
