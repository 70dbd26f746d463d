// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Microsoft.Extensions.Options;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>Options for this member of a <see cref="RaftGroup"/>. They are read once, when the group is created.</summary>
public sealed class RaftGroupOptions
{
    /// <summary>
    /// Gets or sets the id of this member: 1 by default, never 0. Each member needs its own id, and the id of a removed member must not be
    /// used again.
    /// </summary>
    public ulong Id { get; set; } = 1;

    /// <summary>
    /// Gets or sets the directory for the log and the snapshots of this member. Required. It is created if it does not exist, and must
    /// contain no other files. If its content is lost, start the program again with the same options: it returns as a new member and
    /// receives the state from the others.
    /// </summary>
    public string Directory
    {
        get;
        set => field = ApplicationFolders.Resolve(value);
    } = "";

    /// <summary>
    /// Gets or sets the member addresses by id, such as <c>[1] = "10.0.0.1:7001"</c>. To create a group, start all its members with the
    /// same list. After that, the list only helps members find each other, for example when their addresses change; use
    /// <see cref="RaftGroup.AddMemberAsync"/> and <see cref="RaftGroup.RemoveMemberAsync"/> to change membership. Empty by default, which
    /// creates a single-member group that opens no port.
    /// </summary>
    public Dictionary<ulong, string> Members { get; set; } = [];

    /// <summary>
    /// Gets or sets whether this member joins an existing group. False by default. If true, it starts without state and waits until
    /// <see cref="RaftGroup.AddMemberAsync"/> is called on another member. <see cref="Members"/> must contain the address of this member.
    /// Only the first start uses this option.
    /// </summary>
    public bool Join { get; set; }

    /// <summary>
    /// Gets or sets the history that this member ends, to continue alone with its state. Null by default. Use it only after a majority of
    /// the directories was lost: the error then contains the value. Entries that only lost members had are lost. The next start begins a new
    /// history, so the option has no effect afterwards.
    /// </summary>
    public string? ForceNewGroup { get; set; }

    /// <summary>
    /// Gets or sets the address and port to listen on, such as <c>0.0.0.0:7001</c> for all interfaces. Null by default, which uses this
    /// member's entry in <see cref="Members"/>. For a host name, the member waits until the name resolves to a local IP address, listens on
    /// that address only, and follows later changes.
    /// </summary>
    public string? Listen { get; set; }

    /// <summary>Gets the certificates for mutual TLS (mTLS) between the members. By default, there are none, and no TLS.</summary>
    public RaftTlsOptions Tls { get; } = new();

    /// <summary>
    /// Gets or sets the time within which a proposal, read or membership change completes or fails, including all retries: 10 s by default,
    /// 1 ms to 1 h. Allow for several election timeouts, so that calls can ride out a leader change.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets the options of the node: for example the tick interval, and when a snapshot is due. The group sets the name, and the id and the
    /// seed of <see cref="RaftNodeOptions.Core"/>.
    /// </summary>
    public RaftNodeOptions Node { get; } = new();

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">One or more options are not valid. The message contains their names.</exception>
    internal void Validate()
    {
        if (FindErrors() is { Count: > 0 } errors)
        {
            throw new ArgumentException(string.Join(" ", errors));
        }
    }

    /// <summary>Returns one sentence for each error.</summary>
    internal List<string> FindErrors()
    {
        var errors = new List<string>();
        Check(errors, Id != 0, nameof(Id), "must not be 0");
        Check(errors, !string.IsNullOrWhiteSpace(Directory), nameof(Directory), "is not set");
        Check(
            errors,
            RequestTimeout >= TimeSpan.FromMilliseconds(1) && RequestTimeout <= TimeSpan.FromHours(1),
            nameof(RequestTimeout),
            "must be from 1 ms to 1 h"
        );
        Check(
            errors,
            Members.ContainsKey(Id) || (Members.Count == 0 && !Join && Listen is null),
            nameof(Members),
            $"must contain the address of this member, for example [{Id}] = \"10.0.0.1:7001\""
        );
        Check(errors, !Members.ContainsKey(0), nameof(Members), "contains the id 0, which is not valid");
        Check(
            errors,
            Members.Values.Distinct(StringComparer.OrdinalIgnoreCase).Count() == Members.Count,
            nameof(Members),
            "contains the same address twice"
        );
        foreach ((ulong id, string address) in Members)
        {
            Try(errors, $"{nameof(Members)}[{id}]", () => RaftAddresses.CreateChange(ConfChangeType.AddNode, id, address));
        }

        Tls.LoadFiles(errors);

        // A different seed for each member prevents repeated split votes.
        Node.Core.Id = Node.Core.Seed = Id;
        if (errors.Count == 0)
        {
            Try(errors, nameof(Node), Node.Validate);
            Try(errors, $"{nameof(Listen)} or {nameof(Tls)}", CreateTransport("group").Validate);
        }

        return errors;
    }

    internal TcpRaftTransportOptions CreateTransport(string group) =>
        new()
        {
            Group = group,
            Id = Id,
            Listen = Listen ?? Members.GetValueOrDefault(Id),
            Address = Members.GetValueOrDefault(Id),
            Certificate = Tls.UsedCertificate,
            Authority = Tls.UsedAuthority,
        };

    internal static void Check(List<string> errors, bool fine, string name, string rule)
    {
        if (!fine)
        {
            errors.Add($"{nameof(RaftGroupOptions)}.{name} {rule}.");
        }
    }

    internal static void Try(List<string> errors, string name, Action check)
    {
        try
        {
            check();
        }
        catch (Exception e)
            when (e is ArgumentException or FormatException or IOException or UnauthorizedAccessException or CryptographicException)
        {
            errors.Add($"{nameof(RaftGroupOptions)}.{name}: {e.Message}");
        }
    }
}

/// <summary>Reports wrong options when the host starts.</summary>
internal sealed class RaftGroupOptionsValidator : IValidateOptions<RaftGroupOptions>
{
    public ValidateOptionsResult Validate(string? name, RaftGroupOptions options) =>
        options.FindErrors() is { Count: > 0 } errors
            ? ValidateOptionsResult.Fail($"The Raft group '{name}' cannot start. {string.Join(" ", errors)}")
            : ValidateOptionsResult.Success;
}
