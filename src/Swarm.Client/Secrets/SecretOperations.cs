// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListSecretsRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Manages secrets. The cluster never returns secret data. Thread-safe.</summary>
public class SecretOperations : DataOperations<Secret, SecretSpec, Filters>
{
    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected SecretOperations()
        : this(TestDoubles.Calls) { }

    internal SecretOperations(ApiCalls calls)
        : base(calls, ObjectKind.Secret) { }

    /// <inheritdoc/>
    public override async Task<Secret> CreateAsync(SecretSpec spec, CancellationToken cancellationToken = default) =>
        (await CallAsync(Control.CreateSecretAsync(new() { Spec = spec }, cancellationToken: cancellationToken))).Secret;

    /// <inheritdoc/>
    public override Task<Secret> UpdateAsync(string id, Action<SecretSpec> change, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            id,
            static stored => stored.Spec,
            change,
            async (stored, spec) =>
            {
                var request = new UpdateSecretRequest
                {
                    SecretId = id,
                    SecretVersion = stored.Meta.Version,
                    Spec = spec,
                };
                return (await CallAsync(Control.UpdateSecretAsync(request, cancellationToken: cancellationToken))).Secret;
            },
            cancellationToken
        );

    /// <inheritdoc/>
    public override Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveSecretAsync(new() { SecretId = id }, cancellationToken: cancellationToken));

    private protected override async Task<Secret> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetSecretAsync(new() { SecretId = id }, cancellationToken: cancellationToken))).Secret;

    private protected override async Task<IReadOnlyList<Secret>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListSecretsAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Secrets;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);

    private protected override Filters WithLabel(string label, string value) => new() { Labels = { [label] = value } };

    private protected override Annotations GetAnnotations(SecretSpec spec) => spec.Annotations;

    private protected override SecretSpec CreateSpec(Secret latest, Annotations annotations, ByteString data) =>
        latest.Spec.Driver is { } driver
            ? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"this secret's data comes from the driver {driver.Name}: change it there"
            )
            : new()
            {
                Annotations = annotations,
                Data = data,
                Templating = latest.Spec.Templating,
            };
}
