//! The steps of k-means over sketches, by Euclidean distance. Each is short, so that its caller can yield in between.

use crate::sketch::QuantizedVector;
use multiversion::multiversion;

const KMEANS_ITERATIONS: usize = 6;

/// The mean of sketches, of which there must be one.
#[multiversion(targets("x86_64+avx2"))]
pub fn mean(members: &[QuantizedVector]) -> QuantizedVector {
    let mut sums = vec![0.0; members.first().map_or(0, QuantizedVector::component_count)];
    for member in members {
        sums.iter_mut().zip(member.values()).for_each(|(sum, value)| *sum += value);
    }
    sums.iter_mut().for_each(|sum| *sum /= members.len() as f32);
    QuantizedVector::of(&sums)
}

/// For each member, the position of the nearest centroid, and the first of those that are equally near. One pass over the centroids
/// serves all members, so pass as many as stay in the processor's first cache: about 16.
#[multiversion(targets("x86_64+avx2"))]
pub fn nearest(centroids: &[QuantizedVector], members: &[QuantizedVector]) -> Vec<usize> {
    let mut best = vec![(f32::INFINITY, 0); members.len()];
    for (place, centroid) in centroids.iter().enumerate() {
        for (member, best) in members.iter().zip(&mut best) {
            let distance = centroid.squared_distance(member);
            if distance < best.0 {
                *best = (distance, place);
            }
        }
    }
    best.into_iter().map(|(_, at)| at).collect()
}

/// The squared distances of sketches from one.
#[multiversion(targets("x86_64+avx2"))]
pub fn squared_distances(from: &QuantizedVector, others: &[QuantizedVector]) -> Vec<f32> {
    let mut out = vec![0.0; others.len()];
    for (out, other) in out.iter_mut().zip(others) {
        *out = from.squared_distance(other);
    }
    out
}

/// Cuts the members in two by 2-means, and returns the centroids and each member's side. Either side gets at least 30 %, even of equal
/// members, so repeated halving ends. `None` for fewer than two.
pub fn split_by_two_means(members: &[QuantizedVector]) -> Option<([QuantizedVector; 2], Vec<usize>)> {
    let count = Some(members.len()).filter(|count| *count >= 2)?;
    let (mut centroids, mut sides) = ([count / 4, count * 3 / 4].map(|at| members[at].clone()), vec![0; count]);
    let least = (count * 3).div_ceil(10);
    for _ in 0..KMEANS_ITERATIONS {
        let [first, second] = centroids.each_ref().map(|centroid| squared_distances(centroid, members));
        let mut order: Vec<usize> = (0..count).collect();
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        order.sort_by(|a, b| (first[*a] - second[*a]).total_cmp(&(first[*b] - second[*b])));
        let cut = order.partition_point(|at| first[*at] < second[*at]).clamp(least, count - least);
        order.iter().enumerate().for_each(|(rank, at)| sides[*at] = usize::from(rank >= cut));
        let ordered: Vec<QuantizedVector> = order.iter().map(|at| members[*at].clone()).collect();
        centroids = [mean(&ordered[..cut]), mean(&ordered[cut..])];
    }
    Some((centroids, sides))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DistanceMetric;
    use crate::sketch::tests::{cloud, point};

    fn sketches(vectors: &[Vec<f32>]) -> Vec<QuantizedVector> {
        vectors.iter().map(|vector| point(DistanceMetric::L2, vector).quantize()).collect()
    }

    #[test]
    fn halving_finds_two_clouds_although_it_begins_in_one() {
        let members = sketches(&[cloud(8, 5, 50.0, 0.1), cloud(24, 5, 49.0, 0.1), cloud(8, 5, 50.0, 0.1)].concat());
        let members = [&members[..4], &members[8..], &members[4..8]].concat();
        let (centroids, sides) = split_by_two_means(&members).unwrap();
        assert_eq!(sides.iter().filter(|side| **side == sides[0]).count(), 16);
        assert_eq!(nearest(&centroids, &members), sides);
    }

    #[test]
    fn equal_members_are_cut_too() {
        for count in 2..40 {
            let (centroids, sides) = split_by_two_means(&sketches(&vec![vec![1.0, 2.0]; count])).unwrap();
            let second: usize = sides.iter().sum();
            assert!(10 * second.min(count - second) >= 3 * count, "{second} of {count}");
            assert!(squared_distances(&centroids[0], &centroids)[1] < 1e-6);
        }
        assert_eq!(split_by_two_means(&sketches(&[vec![1.0]])), None);
    }
}
