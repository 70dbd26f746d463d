// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl config</c> commands. Unlike the secret commands, they can display the data.</summary>
internal sealed class ConfigCommands(Cli cli)
    : DataCommands<Config, ConfigSpec, ListConfigsRequest.Types.Filters>(cli, "config", ResourceType.Config, "1000 KiB")
{
    protected override ConfigOperations Operations(Invocation run) => run.Client.Configs;

    protected override IEnumerable<string> GetIds(ContainerSpec container) => container.Configs.Select(static c => c.ConfigId);

    protected override async Task<ConfigSpec> CreateSpecAsync(Invocation run, Annotations annotations, Driver? templating, DataFile file) =>
        new ConfigSpec
        {
            Annotations = annotations,
            Templating = templating,
            Data = await file.ReadAsync(run),
        };

    protected override void Print(TextWriter output, FieldList fields, Config data)
    {
        fields.Add("Created", Human.FormatTime(data.Meta?.CreatedAt));
        fields.WriteTo(output);
        output.WriteLine();
        output.WriteLine(data.Spec?.Data.ToStringUtf8());
    }
}
