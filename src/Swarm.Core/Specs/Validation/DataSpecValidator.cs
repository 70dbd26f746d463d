// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Specs;

/// <summary>Validates secrets and configs, without access to the store.</summary>
internal static class DataSpecValidator
{
    /// <summary>Rejects a secret that violates a rule.</summary>
    /// <param name="spec">The spec.</param>
    public static void Secret(SecretSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "secret");
        CommonValidator.SecretName(spec!.Annotations);
        Version(spec.Annotations);
        CommonValidator.Driver(spec.Driver);
        CommonValidator.Driver(spec.Templating);
        if (spec.Driver is { } driver)
        {
            SpecRules.SecretDriverData.Require(spec.Data.IsEmpty, driver.Name);
            SpecRules.TemplatingLanguage.Require(
                spec.Templating is null || spec.Templating.Name == PayloadTemplate.Language, "secret", spec.Templating?.Name);
            return;
        }

        Data(spec.Data, "secret", SpecValidator.SecretBytesLimit);
        TemplateValidator.Data(spec.Data, spec.Templating, "secret");
    }

    /// <summary>Rejects a config that violates a rule.</summary>
    /// <param name="spec">The spec.</param>
    public static void Config(ConfigSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "config");
        CommonValidator.SecretName(spec!.Annotations);
        Version(spec.Annotations);
        CommonValidator.Driver(spec.Templating);
        Data(spec.Data, "config", SpecValidator.ConfigBytesLimit);
        TemplateValidator.Data(spec.Data, spec.Templating, "config");
    }

    private static void Version(Annotations annotations) => SpecRules.DataVersionLabels.Require(
        DataVersion.IsValid(annotations), annotations.Name, DataVersion.NameLabel, DataVersion.NumberLabel);

    private static void Data(ByteString data, string kind, int limit) =>
        SpecRules.DataSize.Require(data.Length > 0 && data.Length < limit, kind, limit);
}
