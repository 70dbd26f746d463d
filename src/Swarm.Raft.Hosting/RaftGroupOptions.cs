// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Microsoft.Extensions.Options;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>Options for this member of a <see cref="RaftGroup"/>. They are read once, when the group is created.</summary>
public sealed class RaftGroupOptions
{
    /// <summary>
    /// Gets or sets this member's id, which must be nonzero and unique. Never reuse a removed member's id. The default is 1.
    /// </summary>
    public ulong Id { get; set; } = 1;

    /// <summary>
    /// Gets or sets the directory for this member's log and snapshots. Required. It is created if needed, and must contain no other files.
    /// If its contents are lost, restart with the same options: the member rejoins with a new id and catches up from the others.
    /// </summary>
    public string Directory
    {
        get;
        set => field = ApplicationFolders.Resolve(value);
    } = "";

    /// <summary>
    /// Gets or sets whether the group's state may be lost with its container. The default is false: the only member of a group in a
    /// published application fails to start if it runs in a Linux container and <see cref="Directory"/> is not on a volume.
    /// </summary>
    public bool IsEphemeral { get; set; }

    /// <summary>
    /// Gets or sets the application and environment whose <see cref="Directory"/> this one takes over after a rename, such as
    /// <c>Shop (Production)</c>. The default is null: a directory that belongs to another fails the start.
    /// </summary>
    public string? PreviousOwner { get; set; }

    /// <summary>
    /// Gets or sets the member addresses by id, such as <c>[1] = "10.0.0.1:7001"</c>. To create a group, start all its members with the
    /// same list. After that, the list only helps members find each other, for example when their addresses change; use
    /// <see cref="RaftGroup.AddMemberAsync"/> and <see cref="RaftGroup.RemoveMemberAsync"/> to change membership. Empty by default, which
    /// creates a single-member group that opens no port.
    /// </summary>
    public Dictionary<ulong, string> Members { get; set; } = [];

    /// <summary>
    /// Gets or sets whether this member joins an existing group on its first start. If true, it starts empty and waits until
    /// <see cref="RaftGroup.AddMemberAsync"/> is called on another member, and <see cref="Members"/> must include its address. The default
    /// is false.
    /// </summary>
    public bool Join { get; set; }

    /// <summary>
    /// Gets or sets a history id that forces this member to form a single-member group from its local state. Use it only after losing a
    /// majority of the data directories; the resulting error gives the value. Entries stored only on the lost members are discarded. The
    /// new group gets a new history id, so the setting takes effect only once. The default is null.
    /// </summary>
    public string? ForceNewGroup { get; set; }

    /// <summary>
    /// Gets or sets the address and port to listen on, such as <c>0.0.0.0:7001</c> for all interfaces. Null by default, which uses this
    /// member's entry in <see cref="Members"/>. For a host name, the member waits until the name resolves to a local IP address, listens on
    /// that address only, and follows later changes.
    /// </summary>
    public string? Listen { get; set; }

    /// <summary>Gets the certificates for mutual TLS (mTLS) between members. They are required beyond loopback.</summary>
    public RaftTlsOptions Tls { get; } = new();

    /// <summary>
    /// Gets or sets the time within which a proposal, read or membership change completes or fails, including all retries: 10 s by default,
    /// 1 ms to 1 h. Allow for several election timeouts, so that calls can ride out a leader change.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets the node options, such as the tick interval and snapshot thresholds. The group name, and the id and seed in
    /// <see cref="RaftNodeOptions.Core"/>, are set automatically.
    /// </summary>
    public RaftNodeOptions Node { get; } = new();

    /// <summary>Gets or sets the application and host environment that own <see cref="Directory"/>, or null without a host.</summary>
    internal string? Owner { get; set; }

    internal GroupEnvironment Environment { get; init; } = new();

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">One or more options are invalid.</exception>
    internal void Validate()
    {
        if (FindErrors() is { Count: > 0 } errors)
        {
            throw new ArgumentException(string.Join(" ", errors));
        }
    }

    /// <summary>Returns a message for each validation error.</summary>
    internal List<string> FindErrors()
    {
        var errors = new List<string>();
        Check(errors, Id != 0, nameof(Id), "must not be 0");
        Check(errors, !string.IsNullOrWhiteSpace(Directory), nameof(Directory), "is not set");
        Check(
            errors,
            RequestTimeout >= TimeSpan.FromMilliseconds(1) && RequestTimeout <= TimeSpan.FromHours(1),
            nameof(RequestTimeout),
            "must be between 1 ms and 1 h"
        );
        Check(
            errors,
            Members.ContainsKey(Id) || (Members.Count == 0 && !Join && Listen is null),
            nameof(Members),
            $"must contain this member's address, for example [{Id}] = \"10.0.0.1:7001\""
        );
        Check(errors, !Members.ContainsKey(0), nameof(Members), "must not contain ID 0");
        Check(
            errors,
            Members.Values.Distinct(StringComparer.OrdinalIgnoreCase).Count() == Members.Count,
            nameof(Members),
            "contains a duplicate address"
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
            Certificate = Tls.EffectiveCertificate,
            CaCertificate = Tls.EffectiveCaCertificate,
            AllowUnauthenticated = Tls.AllowUnauthenticated,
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

/// <summary>Validates the options at host startup.</summary>
internal sealed class RaftGroupOptionsValidator : IValidateOptions<RaftGroupOptions>
{
    public ValidateOptionsResult Validate(string? name, RaftGroupOptions options) =>
        options.FindErrors() is { Count: > 0 } errors
            ? ValidateOptionsResult.Fail($"The Raft group '{name}' cannot start. {string.Join(" ", errors)}")
            : ValidateOptionsResult.Success;
}
