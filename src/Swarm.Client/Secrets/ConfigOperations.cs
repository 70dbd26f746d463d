// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Filters = Swarm.Api.ListConfigsRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Manages configs, which hold data that tasks can read. Thread-safe.</summary>
public class ConfigOperations : DataOperations<Config, ConfigSpec, Filters>
{
    private const int KeptVersions = 10;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected ConfigOperations()
        : this(TestDoubles.Calls) { }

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

    /// <summary>
    /// Creates a config for <c>AddSharedConfig</c>, or a new version if it already exists. The <see cref="DataVersion.SharedLabel"/> label
    /// makes it readable on every node; labels from earlier versions are not copied. The latest 10 versions are retained, along with any
    /// that services still need.
    /// </summary>
    /// <param name="name">The config name.</param>
    /// <param name="json">
    /// The complete configuration, in appsettings.json format. It is validated by the hosts that load it, not by this call.
    /// </param>
    /// <param name="cancellationToken">Cancels the calls. The version may still be created.</param>
    /// <returns>The new version.</returns>
    /// <exception cref="ArgumentException">The JSON has a lone surrogate.</exception>
    /// <exception cref="SwarmException">The name or size is invalid, or a call failed.</exception>
    public virtual async Task<Config> ShareAsync(string name, string json, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var spec = new ConfigSpec
        {
            Annotations = new Annotations { Name = name, Labels = { [DataVersion.SharedLabel] = "true" } },
            Data = ByteString.CopyFrom(LoneSurrogates.ToUtf8(json)),
        };
        IReadOnlyList<Config> later = await ListAsync(WithLabel(DataVersion.NameLabel, name), cancellationToken);
        if (later.Count == 0)
        {
            try
            {
                return await CreateAsync(spec, cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists)
            {
                // The first version already exists, so fall through and create the next one.
            }
        }

        Config created = await CreateVersionAsync(name, spec, cancellationToken);
        await RemoveOldVersionsAsync(created.Id, KeptVersions, cancellationToken);
        return created;
    }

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
