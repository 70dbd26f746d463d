// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>cluster update</c> flags that configure the ACME CA for host name certificates.</summary>
internal sealed class AcmeFlags
{
    private const string UrlLabel = "swarm.acme.url";
    private const string ContactLabel = "swarm.acme.contact";
    private const string RootLabel = "swarm.acme.root";

    private readonly Option<string?> _url = Flag.Text(
        "--acme-url",
        "ACME directory URL for gateway certificates (default: Let's Encrypt)",
        "url"
    );
    private readonly Option<string?> _contact = Flag.Text("--acme-contact", "Contact email address for the ACME account", "address");
    private readonly Option<string?> _root = Flag.Text(
        "--acme-root",
        "Path to the root certificate to trust when connecting to the ACME server",
        "path"
    );

    /// <summary>Gets all flags.</summary>
    public IEnumerable<Option> All => [_url, _contact, _root];

    /// <summary>Adds non-default ACME settings to the <c>inspect</c> output.</summary>
    /// <param name="fields">The output fields to add to.</param>
    /// <param name="spec">The cluster spec.</param>
    public static void AddFields(FieldList fields, ClusterSpec spec)
    {
        (string Label, string Heading)[] rows = [(UrlLabel, "ACME directory"), (ContactLabel, "ACME contact")];
        foreach ((string label, string heading) in rows)
        {
            if (spec.Annotations?.Labels.GetValueOrDefault(label) is { } value)
            {
                fields.AddLine($"{heading}: {value}");
            }
        }
    }

    /// <summary>Applies the flags to a cluster spec. An empty value restores the default.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The cluster spec.</param>
    public void Apply(ParseResult result, ClusterSpec spec)
    {
        Set(UrlLabel, result.GetValue(_url));
        Set(ContactLabel, result.GetValue(_contact));
        Set(RootLabel, result.GetValue(_root) is { Length: > 0 } path ? UserFiles.ReadRequiredText(path) : result.GetValue(_root));

        void Set(string label, string? value)
        {
            if (value is { Length: > 0 })
            {
                (spec.Annotations ??= new Annotations()).Labels[label] = value;
            }
            else if (value is not null)
            {
                spec.Annotations?.Labels.Remove(label);
            }
        }
    }
}
