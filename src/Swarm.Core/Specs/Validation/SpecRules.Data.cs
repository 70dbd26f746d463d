// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules of secrets, configs, templates and the cluster.</content>
public static partial class SpecRules
{
    /// <summary>
    /// A secret has at least 1 byte and less than 500 KiB. A config has at least 1 byte and less than 1000 KiB. Arguments: the kind, and
    /// the limit in bytes.
    /// </summary>
    public static readonly SpecRule DataSize = new("data-size", InvalidArgument, "{0} data must be larger than 0 and less than {1} bytes");

    /// <summary>
    /// The labels of a version match the name of its secret or config. Arguments: the name, and the names of the two labels.
    /// </summary>
    public static readonly SpecRule DataVersionLabels = new(
        "data-version",
        InvalidArgument,
        "the name {0} does not match the labels {1} and {2}: the name of version 2 of password is password.v2"
    );

    /// <summary>A secret has either data or a driver. Arguments: the driver.</summary>
    public static readonly SpecRule SecretDriverData = new(
        "secret-driver-data",
        InvalidArgument,
        "the data of the secret comes from driver {0}: remove the data or the driver"
    );

    /// <summary>The only template language is "golang". Arguments: the kind of the object, and the language.</summary>
    public static readonly SpecRule TemplatingLanguage = new(
        "templating-language",
        InvalidArgument,
        "the {0} uses the unknown template driver \"{1}\": use golang"
    );

    /// <summary>A template must be valid. Arguments: the place of the template, and the error.</summary>
    public static readonly SpecRule Template = new("template", InvalidArgument, "invalid template in {0}: {1}");

    /// <summary>The certificates of nodes are valid for at least one hour.</summary>
    public static readonly SpecRule ClusterCertificateExpiry = new(
        "cluster-cert-expiry",
        InvalidArgument,
        "minimum certificate expiry time is: 1h0m0s"
    );

    /// <summary>The heartbeat period is not negative.</summary>
    public static readonly SpecRule ClusterHeartbeat = new(
        "cluster-heartbeat",
        InvalidArgument,
        "heartbeat time period cannot be a negative duration"
    );

    /// <summary>
    /// An external certificate authority has an address with https, and uses the protocol of CFSSL. Argument: the address.
    /// </summary>
    public static readonly SpecRule ClusterExternalCa = new(
        "cluster-external-ca",
        InvalidArgument,
        "the address \"{0}\" of an external certificate authority is not valid: use the protocol cfssl and an address such as "
            + "https://ca.example.com:8888/api/v1/cfssl/sign"
    );
}
