// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListConfigsRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Reads and changes configs. A config contains data that tasks can read. Thread-safe.</summary>
public class ConfigOperations : DataOperations<Config, ConfigSpec, Filters>
{
    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected ConfigOperations()
        : this(null!) { }

    internal ConfigOperations(ApiCalls calls)
        : base(calls, ObjectKind.Config) { }

    /// <inheritdoc/>
    public override async Task<Config> CreateAsync(ConfigSpec spec, CancellationToken cancellationToken = default) =>
        (await CallAsync(Control.CreateConfigAsync(new() { Spec = spec }, cancellationToken: cancellationToken))).Config;

    /// <inheritdoc/>
    public override Task<Config> UpdateAsync(string id, Action<ConfigSpec> change, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            id,
            static stored => stored.Spec,
            change,
            async (stored, spec) =>
            {
                var request = new UpdateConfigRequest
                {
                    ConfigId = id,
                    ConfigVersion = stored.Meta.Version,
                    Spec = spec,
                };
                return (await CallAsync(Control.UpdateConfigAsync(request, cancellationToken: cancellationToken))).Config;
            },
            cancellationToken
        );

    /// <inheritdoc/>
    public override Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(Control.RemoveConfigAsync(new() { ConfigId = id }, cancellationToken: cancellationToken));

    private protected override async Task<Config> SendGetAsync(string id, CancellationToken cancellationToken) =>
        (await CallAsync(Control.GetConfigAsync(new() { ConfigId = id }, cancellationToken: cancellationToken))).Config;

    private protected override async Task<IReadOnlyList<Config>> SendListAsync(Filters filters, CancellationToken cancellationToken) =>
        (await CallAsync(Control.ListConfigsAsync(new() { Filters = filters }, cancellationToken: cancellationToken))).Configs;

    private protected override (RepeatedField<string> Names, RepeatedField<string> IdPrefixes) GetLists(Filters filters) =>
        (filters.Names, filters.IdPrefixes);

    private protected override Filters WithLabel(string label, string value) => new() { Labels = { [label] = value } };

    private protected override Annotations GetAnnotations(ConfigSpec spec) => spec.Annotations;

    private protected override ConfigSpec CreateSpec(Config latest, Annotations annotations, ByteString data) =>
        new()
        {
            Annotations = annotations,
            Data = data,
            Templating = latest.Spec.Templating,
        };
}
