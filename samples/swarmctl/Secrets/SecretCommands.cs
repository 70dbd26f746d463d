// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl secret</c> commands. Unlike configs, secrets can use a driver.</summary>
internal sealed class SecretCommands(Cli cli)
    : DataCommands<Secret, SecretSpec, ListSecretsRequest.Types.Filters>(cli, "secret", ResourceType.Secret, "500 KiB")
{
    private readonly Option<string?> _driver = Flag.Text("--driver", "Secret driver that provides the data", "driver").WithAlias("-d");

    protected override Option[] CreateFlags => [_driver];

    protected override (string Heading, Func<Secret, string> Cell)[] Columns => [("Driver", static s => s.Spec?.Driver?.Name ?? "")];

    protected override SecretOperations Operations(Invocation run) => run.Client.Secrets;

    protected override IEnumerable<string> GetIds(ContainerSpec container) => container.Secrets.Select(static s => s.SecretId);

    protected override async Task<SecretSpec> CreateSpecAsync(Invocation run, Annotations annotations, Driver? templating, DataFile file)
    {
        if (run.Get(_driver) is not { Length: > 0 } driver)
        {
            return new SecretSpec
            {
                Annotations = annotations,
                Templating = templating,
                Data = await file.ReadAsync(run),
            };
        }

        Cli.Require(!file.IsSet(run), "use --driver or a file, not both");
        return new SecretSpec
        {
            Annotations = annotations,
            Templating = templating,
            Driver = new Driver { Name = driver },
        };
    }

    protected override void Print(TextWriter output, FieldList fields, Secret data)
    {
        fields.AddIfSet("Driver", data.Spec?.Driver?.Name);
        fields.AddIfSet("Template", data.Spec?.Templating?.Name);
        fields.Add("Created", Human.FormatTime(data.Meta?.CreatedAt));
        fields.WriteTo(output);
    }
}
