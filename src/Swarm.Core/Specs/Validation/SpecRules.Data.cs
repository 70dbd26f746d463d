// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules for secrets, configs, templates and the cluster.</content>
public static partial class SpecRules
{
    /// <summary>
    /// Data must be non-empty and under 500 KiB for a secret or 1000 KiB for a config. Arguments: the kind and the limit in bytes.
    /// </summary>
    public static readonly SpecRule DataSize = new("data-size", InvalidArgument, "{0} data must be larger than 0 and less than {1} bytes");

    /// <summary>A secret's or config's version labels must match its name. Arguments: the name and the two label names.</summary>
    public static readonly SpecRule DataVersionLabels = new(
        "data-version",
        InvalidArgument,
        "the name {0} does not match the labels {1} and {2}: for example, version 2 of password must be named password.v2"
    );

    /// <summary>A secret cannot have both data and a driver. Argument: the driver.</summary>
    public static readonly SpecRule SecretDriverData = new(
        "secret-driver-data",
        InvalidArgument,
        "the secret's data comes from driver {0}: remove the data or the driver"
    );

    /// <summary>The template language must be "golang". Arguments: the object kind and the language.</summary>
    public static readonly SpecRule TemplatingLanguage = new(
        "templating-language",
        InvalidArgument,
        "the {0} uses the unknown template driver \"{1}\": use golang"
    );

    /// <summary>A template must be valid. Arguments: the template's location and the error.</summary>
    public static readonly SpecRule Template = new("template", InvalidArgument, "invalid template in {0}: {1}");

    /// <summary>Node certificates must be valid for at least one hour.</summary>
    public static readonly SpecRule ClusterCertificateExpiry = new(
        "cluster-cert-expiry",
        InvalidArgument,
        "minimum certificate expiry time is: 1h0m0s"
    );

    /// <summary>The heartbeat period must not be negative.</summary>
    public static readonly SpecRule ClusterHeartbeat = new(
        "cluster-heartbeat",
        InvalidArgument,
        "heartbeat time period cannot be a negative duration"
    );

    /// <summary>An external CA must use an HTTPS URL and the CFSSL protocol. Argument: the URL.</summary>
    public static readonly SpecRule ClusterExternalCa = new(
        "cluster-external-ca",
        InvalidArgument,
        "invalid external CA address \"{0}\": use the protocol cfssl and an address such as https://ca.example.com:8888/api/v1/cfssl/sign"
    );
}
